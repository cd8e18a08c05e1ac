// Counts the system calls of processes with `perf`, which usually requires root. Counting adds a little overhead to
// each call, so it runs in a separate pass. `strace` would make each call many times slower and skew the count, because
// a slower system batches more operations into each call.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'

/** Note shown with a table when system calls could not be counted. */
export const UNCOUNTED =
  'System calls are not counted: that needs `perf` (Debian package linux-perf) and permission to use it.'

const EVENT = 'raw_syscalls:sys_enter'
/** The extra file descriptors passed to `perf`: one for commands, and one for their acknowledgements. */
const CONTROL = 'fd:3,4'

/** Resolves with the number of calls that all threads of the processes made during `run`; null if `perf` can't count them. */
export async function countSystemCalls(pids: readonly number[], run: () => Promise<unknown>): Promise<number | null> {
  // `-D -1`: attach to the processes immediately, but count only after an `enable` command.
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
  // `perf` may have exited already, for lack of permission.
  commands.on('error', () => {})
  const sendCommand = async (command: string): Promise<void> => {
    commands.write(`${command}\n`)
    await Promise.race([once(answers, 'line'), ended])
  }
  try {
    await sendCommand('enable')
    await run()
    await sendCommand('disable')
  } finally {
    perf.kill('SIGINT')
    await ended
  }
  return parseCount(output)
}

/** Parses the count from `perf` output. Returns null if permission was denied or the event doesn't exist. */
export function parseCount(output: string): number | null {
  const line = output.split('\n').find((each) => each.includes(`,${EVENT}`))
  const count = Number.parseInt(line ?? '', 10)
  return Number.isNaN(count) ? null : count
}
