// A process that contends for locks through `openCluster`, as an application would. Its parent sends it commands, and
// may kill it.
import { setTimeout as wait } from 'node:timers/promises'
import type { Grant } from 'helios-raft/cluster'
import type { LockEvent, LockCommand, LockSetup } from './lock-calls.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'

const { openCluster } = await importFrom(THIS_CHECKOUT, './cluster')

const emit = (news: LockEvent): void => void process.send?.(news)
const now = (): number => Number(process.hrtime.bigint()) / 1e6

const { id, members, directory, aliveMs } = JSON.parse(process.argv[2] ?? '{}') as LockSetup
const cluster = await openCluster({ id, members, directory, aliveMs })

async function hold(lock: string, { token, signal }: Grant, holdMs: number): Promise<void> {
  if (signal.aborted) return
  // Report the release from the abort listener: a later timestamp would overstate the hold time.
  signal.addEventListener('abort', () => emit({ news: 'ended', lock, token, at: now() }), { once: true })
  emit({ news: 'held', lock, token, at: now() })
  await wait(holdMs, undefined, { signal }).catch(() => {})
}

async function cycle(lock: string, holdMs: number): Promise<never> {
  for (;;) await cluster.lock(lock).run({}, (held) => hold(lock, held, holdMs))
}

process.on('message', (order: LockCommand) => {
  if (order.order === 'look') {
    const { role, commitIndex } = cluster.node.status()
    emit({ news: 'look', isLeader: role === 'leader', entries: commitIndex })
  } else if (order.order === 'cycle') {
    for (let lock = 1; lock <= order.locks; lock++) void cycle(`lock-${lock}`, order.holdMs)
  } else {
    const { lock, calls } = order
    const all = Array.from({ length: calls }, () => cluster.lock(lock).run({}, (held) => hold(lock, held, 0)))
    void Promise.all(all).then(() => emit({ news: 'queued' }))
  }
})
process.on('disconnect', () => process.exit(0))
process.on('SIGINT', () => {})

await cluster.node.ready()
emit({ news: 'ready' })
