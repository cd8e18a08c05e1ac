// One process of the ledger: `server-main.js ID DIRECTORY [ADDRESS...]`. Without addresses it starts a new cluster, and
// otherwise joins the cluster at those addresses. It answers calls from its parent process, whereas a real server would
// serve HTTP.
import { setTimeout as sleep } from 'node:timers/promises'
import { consoleLogger } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { Books } from './books.js'
import { type Command, Ledger, type Result } from './ledger.js'

const TIMEOUT_MS = 60_000

const [id = '', directory = '', ...join] = process.argv.slice(2)
// Exit with the parent, so that this process isn't orphaned.
process.on('disconnect', () => process.exit())

// Without `listen`, the process gets a free loopback port. A real server needs a fixed port in order to restart.
const cluster = await openCluster({
  id,
  directory,
  ...(join.length > 0 && { join }),
  states: { ledger: new Ledger() },
  node: { logger: consoleLogger('error') },
})
await cluster.node.ready()
const ledger = cluster.state<Command, Result>('ledger')
const books = new Books(ledger, TIMEOUT_MS)

const methods = {
  submit: (command: Command) => ledger.propose(command, { timeoutMs: TIMEOUT_MS }),
  statement: (account: string, limit: number) => books.statement(account, limit),
  audit: () => books.audit(),

  /** Watches an account's entries until there are `count`, and returns them. */
  async watch(account: string, count: number) {
    const entries = []
    for await (const entry of books.follow(account)) if (entries.push(entry) === count) break
    return entries
  },

  /** Waits until the cluster can survive a failure, and returns the id of its leader. */
  async leaderWhenHealthy() {
    for (; ; await sleep(50)) {
      const { leader } = cluster.node.status()
      if (leader !== null && cluster.health().faultTolerance > 0) return leader.id
    }
  },
}

export type Methods = typeof methods
export type Request = { readonly number: number; readonly method: keyof Methods; readonly args: readonly unknown[] }
export type Reply = { readonly number: number; readonly value?: unknown; readonly error?: string }

process.on('message', ({ number, method, args }: Request) => {
  const reply = (rest: Omit<Reply, 'number'>): unknown => process.send?.({ number, ...rest })
  const call = methods[method] as (...given: readonly unknown[]) => Promise<unknown>
  call(...args).then(
    (value) => reply({ value }),
    (error: unknown) => reply({ error: String(error) }),
  )
})
// Reply number 0 tells the parent that this process has started.
const address = cluster.node.status().configuration.members.find((member) => member.id === id)?.address
process.send?.({ number: 0, value: address } satisfies Reply)
