// Runs the shortest program of the embedding guide, unmodified except for its ports, as three processes and twice in a
// row.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { freePorts } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const children: ChildProcess[] = []
let directory = ''

afterEach(async () => {
  for (const child of children.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
})

describe('the shortest program with a state machine', () => {
  it('the counter sample forms a three-process cluster and keeps its count across a restart', async () => {
    // Inside the package, so that importing its name resolves to the built package.
    directory = tempDirectory('shortest-', { parent: join(root, 'data') })
    writeFileSync(join(directory, 'main.mjs'), await exampleWithFreePorts())
    const counts: number[] = []
    for (let round = 0; round < 2; round++) {
      const nodes = ['a', 'b', 'c'].map((id) => run(id))
      for (const node of nodes) counts.push(await node.startNumber)
      for (const { child } of nodes) {
        child.kill('SIGTERM')
        expect(await once(child, 'exit')).toEqual([0, null])
      }
    }
    expect(counts.slice(0, 3).sort()).toEqual([1, 2, 3])
    expect(counts.slice(3).sort()).toEqual([4, 5, 6])
  })

  it('the counter sample prints the error and exits with 1 when apply throws and the application handles no error', async () => {
    directory = tempDirectory('shortest-', { parent: join(root, 'data') })
    const text = await exampleWithFreePorts()
    const alone = text.replace(/, b: '.*', c: '.*' }/, ' }').replace('(state.count += by)', 'by.account.add(1)')
    writeFileSync(
      join(directory, 'main.mjs'),
      alone.replace(/const \{ result \} = [^]*/, 'node.propose(1).catch(() => {})'),
    )
    const { code, stdout, stderr } = await runToEnd('a')
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toMatch(/\[ERROR\] raft: Raft node failed node=a code=RAFT_STATE_MACHINE/)
    expect(stderr).toMatch(/^ {2}TypeError: .*\n +at apply .*main\.mjs:\d+/m)
  })
})

function run(id: string): { child: ChildProcess; startNumber: Promise<number> } {
  const child = spawn(process.execPath, ['main.mjs', id], { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] })
  children.push(child)
  let printed = ''
  const startNumber = new Promise<number>((resolve, reject) => {
    const onData = (chunk: Buffer) => {
      printed += chunk.toString()
      const match = /start number (\d+), the count is \d+\n/.exec(printed)
      if (match !== null) resolve(Number(match[1]))
    }
    child.stdout?.on('data', onData)
    child.stderr?.on('data', onData)
    child.on('exit', (code) => reject(new Error(`${id} ended with ${code} and printed: ${printed}`)))
  })
  return { child, startNumber }
}

async function runToEnd(id: string): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const child = spawn(process.execPath, ['main.mjs', id], { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] })
  children.push(child)
  const printed = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].on('data', (chunk: Buffer) => {
      printed[name] += chunk.toString()
    })
  }
  const [code] = (await once(child, 'close')) as [number | null]
  return { code, ...printed }
}

async function exampleWithFreePorts(): Promise<string> {
  const ports = await freePorts(3)
  const example = readFileSync(join(root, 'examples/guides/embed/counter.mjs'), 'utf8')
  return example.replace(/:710([123])\b/g, (_, number: string) => `:${ports[Number(number) - 1]}`)
}
