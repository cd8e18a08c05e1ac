// `atlasctl log verify` and `log dump`. The library's `helios-raft` program reads the log; this file finds the log's
// directory, and describes the commands.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import type { LogEntry } from 'helios-raft'
import { logKindIn } from 'helios-raft/files'
import type { DumpCommand, VerifyCommand } from '../config/log-options.js'
import { raftDirectoryIn } from '../config/store.js'
import { entryLine } from './entry-line.js'

export interface LogOutput {
  /** Writes whole lines. Resolves to false if the reader has gone away, which ends the command without an error. */
  readonly write: (lines: string) => Promise<boolean>
  /** Receives warnings, errors and progress. */
  readonly warn: (line: string) => void
}

/** Runs the command. Resolves to whether it succeeded and found no damage. */
export async function runLogCommand(command: VerifyCommand | DumpCommand, output: LogOutput): Promise<boolean> {
  const directory = await findLogDirectory(command.directory)
  if (command.command === 'log verify') return await runProgram(['verify', '--', directory], (line) => line, output)
  const { from, to, values } = command
  const range = [...(from === null ? [] : [`--from=${from}`]), ...(to === null ? [] : [`--to=${to}`])]
  const describe = (line: string): string => {
    const entry = JSON.parse(line) as Omit<LogEntry, 'data'> & { readonly data: string }
    return entryLine({ ...entry, data: Buffer.from(entry.data, 'base64') }, values)
  }
  return await runProgram(['dump', '--json', '--values', ...range, '--', directory], describe, output)
}

/**
 * Locates the log. A server keeps it in a subdirectory of its data directory; other programs keep it at the top level.
 */
async function findLogDirectory(directory: string): Promise<string> {
  const folder = raftDirectoryIn(directory)
  return (await logKindIn(directory)) === null && (await logKindIn(folder)) !== null ? folder : directory
}

/** Runs `helios-raft`, and writes each line of its output as `convert` returns it. */
async function runProgram(
  args: readonly string[],
  convert: (line: string) => string,
  { write, warn }: LogOutput,
): Promise<boolean> {
  const require = createRequire(import.meta.url)
  const manifest = require.resolve('helios-raft/package.json')
  const { bin } = require(manifest) as { readonly bin: { readonly 'helios-raft': string } }
  const program = join(dirname(manifest), bin['helios-raft'])
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  const closed = once(child, 'close')
  createInterface({ input: child.stderr }).on('line', (line) => warn(line.replace(/^helios-raft \w+: /, '')))
  let partial = ''
  // Leaving the loop closes the pipe, which ends the program.
  for await (const text of child.stdout.setEncoding('utf8') as AsyncIterable<string>) {
    const [first, ...rest] = text.split('\n')
    const lines = [partial + first, ...rest]
    partial = lines.pop() ?? ''
    if (!(await write(lines.map((line) => `${convert(line)}\n`).join('')))) break
  }
  const [code] = (await closed) as [number | null]
  return code === 0
}
