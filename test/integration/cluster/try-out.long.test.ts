// Runs `helios-raft try` as a user would: three processes start, one is killed, and nothing is left behind.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'
import { afterEach, describe, expect, it } from 'vitest'
import { root } from '../docs/samples.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = `
import { openCluster } from 'helios-raft/cluster'
const cluster = await openCluster({
  members: { a: '10.0.0.1:7100', b: '10.0.0.2:7100', c: '10.0.0.3:7100' },
  directory: './data',
  aliveMs: 1000,
  node: { electionTimeoutMs: 200, heartbeatIntervalMs: 40 },
})
const { id } = cluster.node
console.log(JSON.stringify({ id, pid: process.pid, port: process.env.PORT, folder: process.cwd() }))
cluster.lead('role', ({ token }) => console.log(JSON.stringify({ leads: id, token })))
`

let folder = ''
let running: ChildProcess | null = null
afterEach(async () => {
  if (running?.exitCode === null && running.signalCode === null) {
    running.kill('SIGKILL')
    await once(running, 'exit')
  }
})

/** Starts the command. `next` resolves with the next JSON line from a child process that has the given key. */
function start(
  runner: readonly string[] = [],
  program = PROGRAM,
): {
  child: ChildProcess
  next: (name: string) => Promise<Record<string, unknown>>
} {
  // Inside the package, so that importing its name resolves to the built package.
  folder = tempDirectory('try-', { parent: join(root, 'data') })
  writeFileSync(join(folder, 'app.mjs'), program)
  const main = join(root, 'dist/cli/cli-main.js')
  const [command = '', ...args] = [...runner, process.execPath, main, 'try', 'app.mjs']
  const env = { ...process.env, npm_lifecycle_event: runner.length > 0 ? 'npx' : undefined }
  const child = spawn(command, args, { cwd: folder, env, stdio: ['pipe', 'pipe', 'inherit'] })
  running = child
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const next = async (name: string): Promise<Record<string, unknown>> => {
    for (;;) {
      const { value, done } = await lines.next()
      if (done === true) throw new Error(`it ended before a copy told '${name}'`)
      const [, text] = /^[abc] \| (\{.*)$/.exec(String(value)) ?? []
      const told = text === undefined ? {} : (JSON.parse(text) as Record<string, unknown>)
      if (name in told) return told
    }
  }
  return { child, next }
}

function isAlive(pid: unknown): boolean {
  try {
    return process.kill(Number(pid), 0)
  } catch {
    return false
  }
}

async function gone(pids: readonly unknown[]): Promise<void> {
  while (pids.some(isAlive)) await wait(20)
}

describe('helios-raft try', () => {
  it('in a local cluster run by `helios-raft try`, another process takes over when the leader is killed, and quitting leaves no process or data behind', async () => {
    const { child, next } = start()
    const copies = [await next('pid'), await next('pid'), await next('pid')]
    expect(copies.map(({ id }) => id).sort()).toEqual(['a', 'b', 'c'])
    expect(new Set(copies.map(({ port }) => port)).size).toBe(3)
    const first = await next('leads')
    child.stdin?.write(`kill ${String(first['leads'])}\n`)
    const second = await next('leads')
    expect(second['leads']).not.toBe(first['leads'])
    expect(second['token']).toBeGreaterThan(Number(first['token']))
    child.kill('SIGINT')
    await once(child, 'close')
    await gone(copies.map(({ pid }) => pid))
    expect(existsSync(join(folder, 'data'))).toBe(false)
  })

  it('`helios-raft try` can run a program that joins as a diskless non-voter, and another instance takes over when the leading instance is stopped', async () => {
    const joins = PROGRAM.replace(/members: .*\n.*directory: .*/, "join: 'core:7100', votes: false, signals: true,")
    expect(joins).not.toContain('directory')
    const { child, next } = start([], joins)
    const first = await next('leads')
    child.stdin?.write(`stop ${String(first['leads'])}\n`)
    expect((await next('leads'))['leads']).not.toBe(first['leads'])
    child.stdin?.write('quit\n')
    expect(await once(child, 'close')).toEqual([0, null])
  })

  it('the processes started by the `helios-raft try` command exit when the command itself is killed', async () => {
    const { child, next } = start()
    const copies = [await next('pid'), await next('pid'), await next('pid')]
    child.kill('SIGKILL')
    await gone(copies.map(({ pid }) => pid))
  })

  it('helios-raft try exits when the shell that npx runs it in is terminated', async () => {
    const { child, next } = start(['sh', '-c', '"$@"; exit', 'sh'])
    const copies = [await next('pid'), await next('pid'), await next('pid')]
    child.kill('SIGTERM')
    await gone(copies.map(({ pid }) => pid))
  })
})
