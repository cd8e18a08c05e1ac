// How many system calls processes make, counted by the kernel through `perf`, which needs the right to do so (root, usually).
// Counting makes each call a little dearer, so it has a pass of its own. `strace` would make each call many times as dear, and
// a slower system makes fewer of them for the same work, because more operations share one.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'

/** For a table without them. */
export const UNCOUNTED =
  'System calls are not counted: that needs `perf` (Debian package linux-perf) and the right to use it, as root has.'

const EVENT = 'raw_syscalls:sys_enter'
/** The descriptors that `perf` has besides the usual three: one for commands, and one for their acknowledgements. */
const CONTROL = 'fd:3,4'

/** Resolves with the number of calls that all threads of the processes made during `run`; null if `perf` can't count them. */
export async function countSystemCalls(pids: readonly number[], run: () => Promise<unknown>): Promise<number | null> {
  // `-D -1`: it attaches to the processes at once, and counts when it is told to.
  const flags = ['-x', ',', '-e', EVENT, '-D', '-1', '--control', CONTROL, '-p', pids.join(',')]
  const perf = spawn('perf', ['stat', ...flags], { stdio: ['ignore', 'ignore', 'pipe', 'pipe', 'pipe'] })
  const ended = new Promise<void>((resolve) => {
    perf.once('error', () => resolve())
    perf.once('close', () => resolve())
  })
  const [, , errors, commands, answersStream] = perf.stdio as unknown as [null, null, Readable, Writable, Readable]
  const answers = createInterface({ input: answersStream })
  let output = ''
  errors.on('data', (chunk) => (output += String(chunk)))
  // It may have ended already, because it isn't allowed to count.
  commands.on('error', () => {})
  const tell = async (command: string): Promise<void> => {
    commands.write(`${command}\n`)
    await Promise.race([once(answers, 'line'), ended])
  }
  try {
    await tell('enable')
    await run()
    await tell('disable')
  } finally {
    perf.kill('SIGINT')
    await ended
  }
  return parseCount(output)
}

/** Null without a count: the kernel refused, or there is no such event. */
export function parseCount(output: string): number | null {
  const line = output.split('\n').find((each) => each.includes(`,${EVENT}`))
  const count = Number.parseInt(line ?? '', 10)
  return Number.isNaN(count) ? null : count
}
