// Runs the typed service of the embedding guide with the guide's own command lines, unmodified except for the ports.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { read } from '../../unit/docs/references.js'
import { freePorts, killOnCleanUp } from './samples.js'
import { typedSamplesIn } from './typed-samples.js'

const PORT_KINDS = ['711', '800', '900']

export async function embeddedService() {
  const ports = await freePorts(12)
  const page = read('docs/how-to/embed.md').replace(/\b(711|800|900)([1-4])\b/g, (_, kind: string, number: string) =>
    String(ports[4 * PORT_KINDS.indexOf(kind) + Number(number) - 1]),
  )
  const cwd = typedSamplesIn(page)
  writeFileSync(join(cwd, 'admin-token'), `${randomBytes(32).toString('hex')}\n`)
  /** Returns the id, the Raft address, the HTTP port and the admin port. */
  const argsOf = (id: string): string[] =>
    new RegExp(`^node server.mts (${id}) (\\S+) (\\d+) (\\d+)`, 'm').exec(page)!.slice(1)
  const children = new Map<string, ChildProcess>()
  const printed: string[] = []

  const call = async (id: string, method: string, path: string): Promise<unknown> =>
    (await fetch(`http://127.0.0.1:${argsOf(id)[2]}${path}`, { method })).json()
  /** Starts a process without waiting for it. @param program - the folder of another version of the service */
  function launch(id: string, program = cwd): void {
    const child = spawn(process.execPath, [join(program, 'server.mjs'), ...argsOf(id)], { cwd })
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => printed.push(String(chunk)))
    killOnCleanUp(child)
    children.set(id, child)
  }
  /** Resolves with what the process prints from now on, once it has exited with an error. */
  async function failureOf(id: string): Promise<string> {
    const child = children.get(id)!
    let text = ''
    for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (chunk) => (text += String(chunk)))
    expect(await once(child, 'close'), text).toEqual([1, null])
    return text
  }
  async function untilServing(...ids: string[]): Promise<void> {
    for (const id of ids) await poll(async () => 'balance' in ((await call(id, 'GET', '/ann')) as object))
  }
  async function start(...ids: string[]): Promise<void> {
    for (const id of ids) launch(id)
    await untilServing(...ids)
  }
  async function stop(signal: NodeJS.Signals, ...ids: string[]): Promise<unknown[]> {
    const exits = ids.map(async (id) => ((await once(children.get(id)!, 'exit')) as unknown[])[0])
    for (const id of ids) children.get(id)!.kill(signal)
    return Promise.all(exits)
  }
  return { page, cwd, argsOf, call, launch, failureOf, untilServing, start, stop, printed }
}
