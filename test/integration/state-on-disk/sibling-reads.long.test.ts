// A part that reads another part's LevelState sees the values of its own log index, also when it is replayed.
import { combine, createStateMachine, MemoryNetwork, RaftNode, type StateMachine } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { walStorage } from 'helios-raft/wal'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PATIENT = { timeoutMs: 30_000 }

/** One text on disk. A command appends what `textOf` makes of it. */
class Text extends LevelState<string, null> {
  textOf = (command: string): string => command

  protected override execute(command: string, transaction: LevelTransaction): null {
    const texts = transaction.database('texts')
    texts.put('text', `${texts.get('text') ?? ''}${this.textOf(command)}`)
    return null
  }

  get text(): string {
    return this.database('texts').get('text') ?? 'none'
  }
}

/** Lists what `read` returned for each command. */
function observer(read: () => string | Promise<string>) {
  return createStateMachine({
    initialState: { seen: [] as string[] },
    apply({ seen }, _command: string) {
      const text = read()
      return typeof text === 'string' ? seen.push(text) : text.then((each) => seen.push(each))
    },
  })
}

/** Starts a cluster of one, proposes each `[part, command]`, and stops it. Returns the errors that it logged. */
async function run(
  directory: string,
  stateMachine: StateMachine<any, any>,
  commands: readonly (readonly [string, unknown])[],
  query: () => void = () => undefined,
): Promise<string[]> {
  const errors: string[] = []
  const logger = { debug() {}, info() {}, warn() {}, error: (_: object, text: string) => void errors.push(text) }
  const member = { id: 'a', bootstrap: [{ id: 'a', address: 'a' }], transport: new MemoryNetwork().transport('a') }
  const node = new RaftNode({ ...member, logger, stateMachine, ...walStorage({ directory, segmentBytes: 65_536 }) })
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready(PATIENT)
  for (const [part, command] of commands) await node.propose({ part, command }, PATIENT)
  await node.read(query, PATIENT)
  await node.stop()
  return errors
}

const INTERLEAVED = [
  ['observer', ''],
  ['text', 'a'],
  ['observer', ''],
  ['text', 'b'],
  ['observer', ''],
  ['text', 'c'],
] as const

describe("a part that changes another part's state", () => {
  it('a part in memory that calls the apply of a LevelState logs one error on the first run', async () => {
    const text = new Text()
    const caller = createStateMachine({ initialState: {}, apply: (_, _command, context) => text.apply('x', context) })
    const errors = await run(tempDirectory(), combine({ text, observer: caller }), INTERLEAVED)
    expect(errors).toEqual([expect.stringContaining("changed another part's state")])
  })
})

describe('a part that reads a LevelState', () => {
  it.each([
    ['at once', (text: Text) => text.text],
    ['after an await', (text: Text) => Promise.resolve().then(() => text.text)],
  ])('a part in memory that reads a part on disk %s has the same state after each restart', async (_, read) => {
    const directory = tempDirectory()
    const expected = ['none', 'a', 'ab']
    for (const commands of [INTERLEAVED, INTERLEAVED.slice(0, 2), []]) {
      const text = new Text()
      const machine = combine({ text, observer: observer(() => read(text)) })
      if (commands.length === 2) expected.push('abc')
      expect(await run(directory, machine, commands)).toEqual([])
      expect(machine.parts.observer.state.seen).toEqual(expected)
    }
  })

  it("a part on disk that has lost its last commit reads another part's earlier values again, also from a nested part", async () => {
    const directory = tempDirectory()
    const folder = join(directory, 'states/observer')
    const backup = tempDirectory()
    const textAfter = async (commands: readonly (readonly [string, unknown])[]): Promise<string> => {
      const text = new Text()
      const observer = new Text()
      observer.textOf = () => `(${text.text})`
      let seen = ''
      await run(directory, combine({ inner: combine({ text }), observer }), commands, () => (seen = observer.text))
      return seen
    }
    await textAfter([])
    cpSync(folder, backup, { recursive: true })
    const nested = INTERLEAVED.map(([part, command]) =>
      part === 'text' ? (['inner', { part, command }] as const) : ([part, command] as const),
    )
    expect(await textAfter(nested)).toBe('(none)(a)(ab)')
    rmSync(folder, { recursive: true })
    cpSync(backup, folder, { recursive: true })
    expect(await textAfter([])).toBe('(none)(a)(ab)')
  })

  it('with openCluster, concurrent commands that read a state on disk have the same effect after a restart', async () => {
    const directory = tempDirectory()
    const seenAfter = async (commands: readonly (readonly [string, string])[]): Promise<string[]> => {
      const text = new Text()
      const states = { text, observer: observer(() => text.text) }
      const transport = new MemoryNetwork().transport('a')
      const cluster = await openCluster({ id: 'a', directory, transport, states, node: { logger: SILENT } })
      onTestFinished(() => cluster.close())
      await cluster.node.ready(PATIENT)
      await Promise.all(commands.map(([part, command]) => cluster.state(part).propose(command, PATIENT)))
      await cluster.sync(PATIENT)
      await cluster.close()
      return states.observer.state.seen
    }
    expect(await seenAfter(INTERLEAVED)).toEqual(['none', 'a', 'ab'])
    expect(await seenAfter([])).toEqual(['none', 'a', 'ab'])
  })

  it("the application's read during the replay of an async part gets the current value, and logs no error", async () => {
    const directory = tempDirectory()
    await run(directory, combine({ text: new Text(), observer: observer(async () => '') }), INTERLEAVED)
    const text = new Text()
    const seen = [] as string[]
    // Stands for a request that arrives while the part's `apply` waits.
    const request = (resolve: (text: string) => void): void => {
      seen.push(text.text)
      resolve('')
    }
    const waiting = observer(() => new Promise((resolve) => setImmediate(request, resolve)))
    expect(await run(directory, combine({ text, observer: waiting }), [])).toEqual([])
    expect(seen).toEqual(['abc', 'abc', 'abc'])
  })

  it("a replayed read that the earlier program didn't make is logged once as an error", async () => {
    const directory = tempDirectory()
    await run(directory, combine({ text: new Text(), observer: observer(() => 'abc') }), INTERLEAVED)
    const text = new Text()
    const errors = await run(directory, combine({ text, observer: observer(() => text.text) }), [])
    expect(errors).toEqual([expect.stringContaining('at a later index')])
  })
})
