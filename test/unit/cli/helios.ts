// Runs the operator commands in this process, and collects their output.
import { Writable } from 'node:stream'
import { type CommandName, runCommand } from '../../../src/cli/run-command.js'

interface Outcome {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export async function helios(name: CommandName, ...args: readonly string[]): Promise<Outcome> {
  const [stdout, stderr] = [new Collector(), new Collector()]
  const code = await runCommand(name, args, { stdout, stderr })
  return { code, stdout: stdout.text, stderr: stderr.text }
}

export class Collector extends Writable {
  text = ''

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString()
    done()
  }
}
