// Two real processes that share one log, using the built package. See test/failure-map.md.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { link, mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../support/temp-directory.js'

const built = (path: string): string => JSON.stringify(new URL(`../../dist/${path}index.js`, import.meta.url).href)

/** A single-voter cluster that proposes each input line. Prints its state at startup and after each proposal. */
const PROGRAM = `
  import { createInterface } from 'node:readline'
  import { MemoryNetwork, RaftNode } from ${built('')}
  import { walStorage } from ${built('stores/wal/')}
  const items = []
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    stateMachine: { apply: (item) => items.push(item), async *snapshot() {}, async restore() {} },
    ...walStorage({ directory: process.argv[1], segmentBytes: 65_536 }),
  })
  const patient = { timeoutMs: 60_000 }
  try {
    await node.start()
    await node.read(() => console.log(items.join()), patient)
    for await (const item of createInterface({ input: process.stdin })) {
      await node.propose(item, patient)
      console.log(items.join())
    }
  } catch (error) {
    console.log(error.code)
  }
`

interface Process {
  /** The state printed at startup, or the error code if startup failed. */
  readonly atStart: string
  write(item: string): Promise<string>
  kill(): Promise<void>
}

async function start(directory: string): Promise<Process> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM, directory], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const exit = once(child, 'exit')
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await exit
  }
  onTestFinished(kill)
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const next = async (): Promise<string> => String((await lines.next()).value)
  const write = (item: string): Promise<string> => {
    child.stdin.write(`${item}\n`)
    return next()
  }
  return { atStart: await next(), write, kill }
}

/** Links the log files but not the lock files, like a shared file system on which new files appear late. */
async function viewWithoutLock(directory: string): Promise<string> {
  const view = tempDirectory('helios-assumptions-')
  await mkdir(join(view, 'wal'))
  for (const name of await readdir(join(directory, 'wal'))) {
    if (!/^(owner|lock)-/.test(name)) await link(join(directory, 'wal', name), join(view, 'wal', name))
  }
  return view
}

describe('failed-lock', () => {
  /** Writes through both processes, `count` times through the first. Resolves with the state after a restart. */
  async function writeInBoth(count: number): Promise<string> {
    const directory = tempDirectory('helios-assumptions-')
    const first = await start(directory)
    await first.write('shared')
    const second = await start(await viewWithoutLock(directory))
    expect(await second.write('second')).toBe('shared,second')
    for (let at = 1; at <= count; at++) expect(await first.write('first')).toBe(`shared${',first'.repeat(at)}`)
    await Promise.all([first.kill(), second.kill()])
    return (await start(directory)).atStart
  }

  it('if the directory lock does not work, two processes share a log and an acknowledged write is silently overwritten', async () => {
    expect(await writeInBoth(20)).toBe(`shared${',first'.repeat(20)}`)
  })

  it('a node fails to start with RAFT_CORRUPTION if its log contains a mix of writes from two processes that shared the directory', async () => {
    expect(await writeInBoth(1)).toBe('RAFT_CORRUPTION')
  })

  it('when directory locking works, a second process that opens the same log directory fails with RAFT_LOCKED (control case)', async () => {
    const directory = tempDirectory('helios-assumptions-')
    const first = await start(directory)
    await first.write('shared')
    expect((await start(directory)).atStart).toBe('RAFT_LOCKED')
    await first.write('first')
    await first.kill()
    expect((await start(directory)).atStart).toBe('shared,first')
  })
})
