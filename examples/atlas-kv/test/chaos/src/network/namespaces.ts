// Realistic partitions: each node has its own network namespace, and all are attached to one bridge. A link is cut by
// giving the sender a wrong MAC address for the receiver, so packets are sent but silently dropped.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Member } from '../cluster/member.js'
import type { LinkFault, Link, Network, NodeAttachment } from './network.js'

const HUB = 'hub'
const HUB_ADDRESS = '10.213.77.254/24'
const BLACKHOLE_MAC = '02:00:00:00:00:ff'
/** How long a slow link stays up between outages, in ms. */
const LINK_UP_MS = 100

const run = promisify(execFile)

/** Returns members that each have their own IP address and the same ports, as if on separate machines. */
export function isolatedMembers(ids: readonly string[]): readonly Member[] {
  return ids.map((id, at) => ({ id, host: `10.213.77.${at + 1}`, resp: 6379, raft: 7000, http: 8080, trust: null }))
}

export class Namespaces implements Network {
  readonly #members: readonly Member[]
  readonly #faults = new Set<LinkFault>()
  /** Links that are currently cut, as `from to`. */
  #cut = new Set<string>()
  #changing: Promise<void> = Promise.resolve()

  private constructor(members: readonly Member[]) {
    this.#members = members
  }

  static async open(members: readonly Member[]): Promise<Namespaces> {
    // `ip` stores the names of network namespaces under /run.
    await run('mount', ['-t', 'tmpfs', 'tmpfs', '/run'])
    await ip('link set lo up')
    await ip(`link add ${HUB} type bridge`)
    await ip(`addr add ${HUB_ADDRESS} dev ${HUB}`)
    await ip(`link set ${HUB} up`)
    for (const [at, { id, host }] of members.entries()) {
      await ip(`netns add ${id}`)
      await ip(`link add to-${at} type veth peer name eth0 address ${macAddressOf(at)} netns ${id}`)
      await ip(`link set to-${at} master ${HUB} up`)
      await ip(`-n ${id} link set lo up`)
      await ip(`-n ${id} addr add ${host}/24 dev eth0`)
      await ip(`-n ${id} link set eth0 up`)
    }
    const network = new Namespaces(members)
    for (const from of members) {
      for (const to of members) if (to !== from) await network.#setLink({ from: from.id, to: to.id }, true)
    }
    return network
  }

  place(id: string): NodeAttachment {
    return { runner: ['nsenter', `--net=/run/netns/${id}`], detours: {} }
  }

  async injectFault(disturbance: LinkFault): Promise<() => Promise<void>> {
    this.#faults.add(disturbance)
    await this.#apply()
    const flapping = disturbance.isCut ? null : this.#flap(disturbance)
    return async () => {
      this.#faults.delete(disturbance)
      await flapping
      await this.#apply()
    }
  }

  /** Waits for pending link changes. The namespaces need no cleanup: they disappear with their processes. */
  async close(): Promise<void> {
    await this.#changing
  }

  /** Simulates a slow link by cutting it intermittently, because TCP retransmits the dropped packets later. */
  async #flap(slow: LinkFault): Promise<void> {
    const gap: LinkFault = { ...slow, isCut: true }
    while (this.#faults.has(slow)) {
      this.#faults.add(gap)
      await this.#apply()
      await new Promise((resolve) => setTimeout(resolve, slow.delayMs))
      this.#faults.delete(gap)
      await this.#apply()
      await new Promise((resolve) => setTimeout(resolve, LINK_UP_MS))
    }
  }

  /** Updates the links to reflect all active disturbances. Updates are serialized. */
  #apply(): Promise<void> {
    this.#changing = this.#changing.then(async () => {
      const links = [...this.#faults].filter(({ isCut }) => isCut).flatMap((each) => each.links)
      const cut = new Set(links.map(({ from, to }) => `${from} ${to}`))
      const changed = [...cut, ...this.#cut].filter((name) => cut.has(name) !== this.#cut.has(name))
      this.#cut = cut
      await Promise.all(
        changed.map((name) => {
          const [from = '', to = ''] = name.split(' ')
          return this.#setLink({ from, to }, !cut.has(name))
        }),
      )
    })
    return this.#changing
  }

  async #setLink({ from, to }: Link, passes: boolean): Promise<void> {
    const at = this.#members.findIndex(({ id }) => id === to)
    const hardware = passes ? macAddressOf(at) : BLACKHOLE_MAC
    await ip(`-n ${from} neigh replace ${this.#members[at]?.host} lladdr ${hardware} dev eth0 nud permanent`)
  }
}

function macAddressOf(at: number): string {
  return `02:00:00:00:00:0${at + 1}`
}

async function ip(command: string): Promise<void> {
  await run('ip', command.split(' '))
}
