// node-cron with `distributed: true` in three processes: each run starts at most once, whichever process is killed, and
// lost runs are reported.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, killOnCleanUp, freePorts } from '../docs/samples.js'
import { tempDirectory } from '../../support/temp-directory.js'

interface Event {
  readonly id: string
  readonly begun?: number
  readonly isStuck?: boolean
  readonly ended?: number
  readonly lost?: number
  readonly reason?: 'broken' | 'missed'
  readonly role?: string
}

const IDS = ['a', 'b', 'c']
/** Interval between runs of the job. */
const EACH_MS = 1000
const program = fileURLToPath(new URL('node-cron.mjs', import.meta.url))

afterEach(cleanUp)

class CronProcesses {
  readonly events: Event[] = []
  readonly #children = new Map<string, ChildProcess>()
  readonly #members: string
  readonly #directory = tempDirectory('helios-node-cron-')
  #onEvent: () => void = () => undefined

  constructor(ports: readonly number[]) {
    this.#members = JSON.stringify(Object.fromEntries(IDS.map((id, at) => [id, `127.0.0.1:${ports[at]}`])))
  }

  start(id: string): void {
    const args = [program, id, this.#members, this.#directory]
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] })
    killOnCleanUp(child)
    this.#children.set(id, child)
    createInterface({ input: child.stdout }).on('line', (line) => {
      this.events.push({ id, ...(JSON.parse(line) as object) })
      this.#onEvent()
    })
  }

  async kill(id: string): Promise<void> {
    const child = this.#children.get(id)
    child?.kill('SIGKILL')
    if (child !== undefined) await once(child, 'close')
    this.events.push({ id, role: 'dead' })
  }

  signal(id: string, signal: NodeJS.Signals): void {
    this.#children.get(id)?.kill(signal)
  }

  get leader(): string | undefined {
    return IDS.find(
      (id) => this.events.findLast((event) => event.id === id && event.role !== undefined)?.role === 'leader',
    )
  }

  /** Resolves with the first matching event at or after position `after`. */
  async next(holds: (event: Event) => boolean, after = this.events.length): Promise<Event> {
    for (;;) {
      const found = this.events.slice(after).find(holds)
      if (found !== undefined) return found
      await new Promise<void>((resolve) => (this.#onEvent = resolve))
    }
  }
}

async function untilClockShows(ms: number): Promise<void> {
  while (Date.now() < ms) await wait(ms - Date.now())
}

const isRun = ({ begun }: Event): boolean => begun !== undefined

it('node-cron never starts a run twice across kills, and reports interrupted and missed runs', async () => {
  const office = new CronProcesses(await freePorts(3))
  for (const id of IDS) office.start(id)
  for (const each of IDS) await office.next(({ id }) => id === each, 0)
  await office.next(isRun)

  for (let kills = 0; kills < 3; kills++) {
    const { leader = '' } = office
    await office.kill(leader)
    await office.next(isRun)
    office.start(leader)
    // Wait until the process has started, because SIGUSR2 would kill it before its signal handler is installed.
    await office.next(({ id, role }) => id === leader && role !== undefined)
    await office.next(isRun)
  }

  office.signal('b', 'SIGUSR2')
  const stuck = await office.next(({ isStuck }) => isStuck === true)
  await office.kill('b')
  // Wait for the report of this specific run, because runs that the earlier kills interrupted may be reported first.
  const report = await office.next(({ lost }) => lost === stuck.begun)
  expect(report.reason).toBe('broken')
  office.start('b')

  await office.next(isRun)
  await Promise.all(IDS.map((id) => office.kill(id)))
  const last = Math.max(...office.events.flatMap(({ begun }) => begun ?? []))
  // A run may have been claimed but not reported. The one after it falls due while all processes are down.
  await untilClockShows(last + 2 * EACH_MS + 1)
  for (const id of IDS) office.start(id)
  const missed = await office.next(({ reason }) => reason === 'missed')
  expect(missed.lost).toBeGreaterThan(last)

  const begun = office.events.flatMap((event) => event.begun ?? [])
  expect(begun.length).toBeGreaterThan(8)
  expect(new Set(begun).size).toBe(begun.length)
}, 540_000)
