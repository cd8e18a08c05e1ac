// Two machines share a log directory. Each runs one process, and neither can see the other's sockets (H85).
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const OTHER_MACHINE = fileURLToPath(new URL('other-machine.mjs', import.meta.url))
const built = (path: string): string => JSON.stringify(new URL(`../../../dist/${path}`, import.meta.url).href)

/**
 * Returns a program that opens the log and writes one entry per input line. It prints each result, and a line when it
 * loses the lock.
 */
const program = (storage: string): string => `
  import { createInterface } from 'node:readline'
  const { ${storage}Storage: storage } = await import(${built(`stores/${storage}/index.js`)})
  const { logStore } = storage({ directory: process.argv[2] })
  const say = (text) => console.log(text)
  const failed = (error) => say(error.code + ' ' + error.message)
  let index = 0
  await logStore.open().then((log) => { index = log.lastIndex; say('open ' + index) }, failed)
  void logStore.storePlace?.lost.then((error) => say('lost ' + error.code))
  createInterface({ input: process.stdin }).on('line', () => {
    index += 1
    const entries = [{ index, term: 1, type: 'command', timestamp: 0, data: new Uint8Array(8) }]
    void logStore.write({ entries }).then(() => say('wrote ' + index), failed)
  })
`

let directory = ''
const nodes: Node[] = []

/** A process on a machine of its own. */
class Node {
  readonly child: ChildProcess
  readonly #lines: AsyncIterator<string>

  constructor(env: Record<string, string> = {}) {
    const args = ['--import', OTHER_MACHINE, join(directory, 'node.mjs'), join(directory, 'data')]
    const child = spawn(process.execPath, args, {
      env: { ...process.env, ...env },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.child = child
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
    nodes.push(this)
  }

  async nextLine(): Promise<string> {
    return String((await this.#lines.next()).value)
  }

  async write(): Promise<string> {
    this.child.stdin?.write('write\n')
    return await this.nextLine()
  }

  async end(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return
    const exit = once(this.child, 'exit')
    this.child.kill('SIGKILL')
    await exit
  }
}

beforeEach(() => {
  directory = tempDirectory('helios-machines-')
})

afterEach(async () => {
  for (const node of nodes.splice(0)) await node.end()
})

describe.each(['wal', 'level'])('a %sStorage directory shared by two machines', (storage) => {
  beforeEach(() => writeFile(join(directory, 'node.mjs'), program(storage)))

  test('a log directory shared between two machines stays locked until the owning process dies, after which the other machine can open it', async () => {
    const first = new Node()
    expect(await first.nextLine()).toBe('open 0')
    expect(await first.write()).toBe('wrote 1')
    expect(await new Node().nextLine()).toMatch(/^RAFT_LOCKED .* in use by process/)
    expect(await first.write()).toBe('wrote 2')
    await first.end()
    expect(await new Node().nextLine()).toBe('open 2')
  })

  test('a shared directory has only one owner even if its file system does not support sockets', async () => {
    const share = { NO_SOCKETS: '1' }
    const first = new Node(share)
    expect(await first.nextLine()).toBe('open 0')
    expect(await new Node(share).nextLine()).toMatch(/^RAFT_LOCKED .* in use by process/)
    await first.end()
    expect(await new Node(share).nextLine()).toBe('open 0')
  })
})

test('a process that was suspended while another machine took over its shared log directory refuses to write after resuming, and reports the lost lock', async () => {
  await writeFile(join(directory, 'node.mjs'), program('wal'))
  const first = new Node()
  expect(await first.nextLine()).toBe('open 0')
  expect(await first.write()).toBe('wrote 1')
  first.child.kill('SIGSTOP')
  const second = new Node()
  expect(await second.nextLine()).toBe('open 1')
  expect(await second.write()).toBe('wrote 2')
  first.child.stdin?.write('write\n')
  first.child.kill('SIGCONT')
  const said = [await first.nextLine(), await first.nextLine()].sort()
  expect(said).toEqual([expect.stringMatching(/^RAFT_.* may belong to another process now/), 'lost RAFT_LOCKED'])
  expect(await second.write()).toBe('wrote 3')
  await second.end()
  expect(await new Node().nextLine()).toBe('open 3')
})
