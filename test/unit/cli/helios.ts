// Runs the operator commands in this process, and collects their output. Also hashes and damages files.
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { type CommandName, runCommand } from '../../../src/cli/run-command.js'

export interface Outcome {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export type { CommandName }

export function helios(name: CommandName, ...args: readonly string[]): Promise<Outcome> {
  return heliosUntil(undefined, name, ...args)
}

/** Like `helios`, but `signal` interrupts the command, as Ctrl+C does. */
export async function heliosUntil(
  signal: AbortSignal | undefined,
  name: CommandName,
  ...args: readonly string[]
): Promise<Outcome> {
  const stdout = new Collector()
  const stderr = new Collector()
  const code = await runCommand(name, args, { stdout, stderr, signal })
  return { code, stdout: stdout.text, stderr: stderr.text }
}

/** Like `helios`, but the command writes to `stdout`. */
export async function heliosInto(
  stdout: Writable,
  name: CommandName,
  ...args: readonly string[]
): Promise<Omit<Outcome, 'stdout'>> {
  const stderr = new Collector()
  return { code: await runCommand(name, args, { stdout, stderr }), stderr: stderr.text }
}

export class Collector extends Writable {
  text = ''

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString()
    done()
  }
}

/** Returns the SHA-256 of every file below a directory, by path. Folders are listed too. */
export function hashesOf(directory: string): Record<string, string> {
  const hashOf = (path: string): string =>
    statSync(path).isFile() ? createHash('sha256').update(readFileSync(path)).digest('hex') : ''
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return Object.fromEntries(names.map((name) => [name, hashOf(join(directory, name))]))
}

/** Flips a bit of `text` in the first file below `directory` that contains it, and returns that file's path. */
export function flipBit(directory: string, text: string): string {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()) {
    const path = join(directory, name)
    const bytes = statSync(path).isFile() ? readFileSync(path) : Buffer.alloc(0)
    const at = bytes.indexOf(text)
    if (at === -1) continue
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
    writeFileSync(path, bytes)
    return path
  }
  throw new Error(`no file contains '${text}'`)
}
