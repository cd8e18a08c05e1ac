// A node whose codec can't decode its newest committed command doesn't start, and no other node is refused.
import { deserialize, serialize } from 'node:v8'
import {
  type Codec,
  createStateMachine,
  jsonCodec,
  MemoryLogStore,
  msgpackCodec,
  RaftError,
  type RaftNode,
} from 'helios-raft'
import { describe, expect, it, vi } from 'vitest'
import type { BatchingSession } from '../../../../src/node/sessions/session.js'
import { checkCodec } from '../../../../src/node/recovery/codec-check.js'
import { errorOf } from '../../../support/test-cluster.js'
import { createRestarts } from './restarts.js'

const REFUSAL = {
  code: 'RAFT_STATE_MACHINE',
  message: expect.stringMatching(/codec can't decode .* fixed for the life/),
}
const v8Codec = { encode: serialize, decode: deserialize }
const counter = () => createStateMachine({ initialState: { count: 0 }, apply: (state) => (state.count += 1) })

/** The default codec, except that it can't decode one command. */
const failingOn = (command: string): Codec<unknown> => ({
  encode: msgpackCodec.encode,
  decode(data) {
    const decoded: unknown = msgpackCodec.decode(data)
    if (decoded === command) throw new Error(`unknown command ${command}`)
    return decoded
  },
})

/** Runs a node, takes a snapshot of all that it wrote, and stops it. */
async function written(write: (node: RaftNode<unknown>) => Promise<unknown>, options: object = {}) {
  const restarts = createRestarts()
  const node = await restarts.start(counter(), options)
  await write(node)
  await node.takeSnapshot()
  await node.stop()
  return restarts
}

describe('a changed codec', () => {
  it.each<[string, (node: RaftNode<unknown>) => Promise<unknown>]>([
    ['a plain command', (node) => node.propose('secret')],
    ["a session's command", async (node) => (await node.openSession()).propose('secret')],
    [
      'the commands of a closed session',
      async (node) => {
        const session = await node.openSession()
        await session.proposeMany(['secret', 'secret'])
        await session.close()
      },
    ],
    [
      'a batch',
      async (node) => {
        const session = (await node.openSession()) as BatchingSession<unknown, unknown>
        await Promise.all(['secret', 'secret'].map((command) => session.proposeBatched(command, {})))
      },
    ],
  ])('%s under a snapshot prevents the start, and the former codec starts again', async (_, write) => {
    const { start } = await written(write)
    for (const codec of [v8Codec, failingOn('secret')]) {
      const error = await errorOf(start(counter(), { codec }))
      expect(error).toMatchObject(REFUSAL)
      expect(error.message).not.toContain('secret')
    }
    expect((await start(counter())).status().ready).toBe(true)
  })

  it('the snapshot alone shows that a command is committed, if the store records nothing else', async () => {
    const logStore = Object.defineProperties(new MemoryLogStore(), {
      noteCommitted: { value: undefined },
      markers: { value: undefined },
    })
    const { start } = await written((node) => node.propose('add'), { logStore })
    expect(await errorOf(start(counter(), { logStore, codec: v8Codec }))).toMatchObject(REFUSAL)
  })

  it('a command that no snapshot covers prevents the start too', async () => {
    const { start, run } = createRestarts()
    await run(counter(), 'add', { codec: jsonCodec })
    expect(await errorOf(start(counter()))).toMatchObject(REFUSAL)
  })

  it("a session's newest command decides if it ran, although an earlier one can be decoded", async () => {
    const { start } = await written(async (node) => (await node.openSession()).proposeMany(['old', 'new']))
    expect(await errorOf(start(counter(), { codec: failingOn('new') }))).toMatchObject(REFUSAL)
  })

  it('the error for a Date says that a codec is fixed', () => {
    expect(() => msgpackCodec.encode({ at: new Date(0) })).toThrow(/'at' is a Date: .*fixed for the life of the log/)
  })
})

describe('a start without proof of a changed codec', () => {
  it('a log without a command starts with any codec', async () => {
    const { start } = await written(async (node) => (await node.openSession()).close())
    expect(await (await start(counter(), { codec: v8Codec })).propose(new Date(0))).toMatchObject({ result: 1 })
  })

  it("a command that its session didn't run prevents no start", async () => {
    const codec = failingOn('bad')
    const write = async (node: RaftNode<unknown>) => {
      const session = await node.openSession()
      await session.propose('good')
      await session.propose('bad', { sequence: 1 })
    }
    const { start } = await written(write, { codec })
    expect(await (await start(counter(), { codec })).propose('good')).toMatchObject({ result: 2 })
  })

  it.each([false, true])('a codec may need what the replay adds to the state (snapshot: %s)', async (hasSnapshot) => {
    const { start } = createRestarts()
    const startWithSchemas = () => {
      const machine = createStateMachine({
        initialState: { schemas: [] as string[] },
        apply: ({ schemas }, command: unknown) => schemas.push(command as string),
      })
      const decode = (data: Uint8Array): unknown => {
        const command: unknown = msgpackCodec.decode(data)
        if (command === 'row' && !machine.state.schemas.includes('schema')) throw new Error('unknown schema')
        return command
      }
      return start(machine, { codec: { encode: msgpackCodec.encode, decode } })
    }
    const node = await startWithSchemas()
    await node.propose('first')
    if (hasSnapshot) await node.takeSnapshot()
    await node.proposeMany(['schema', 'row'])
    await node.stop()
    expect(await (await startWithSchemas()).propose('row')).toMatchObject({ result: 4 })
  })

  it('an unreadable entry under the snapshot prevents no start', async () => {
    const { start, storage } = await written((node) => node.propose('add'))
    const read = vi.spyOn(storage.logStore, 'read').mockRejectedValue(new RaftError('RAFT_CORRUPTION', 'damaged'))
    expect(await (await start(counter())).propose('add')).toMatchObject({ result: 2 })
    expect(read).toHaveBeenCalled()
  })
})

describe('the search for the newest command', () => {
  /** Checks a log whose only command, which can't be decoded, is at `commandIndex`. */
  async function search({ commandIndex = 1, commitIndex = 1, stateVersion = 1, entryBytes = 0 }) {
    const data = new Uint8Array(entryBytes)
    let readCount = 0
    const read = async (first: number, last: number, maxBytes: number) => {
      const length = Math.min(last - first + 1, Math.max(1, Math.floor(maxBytes / entryBytes)))
      readCount += length
      const indexes = Array.from({ length }, (_, at) => first + at)
      return indexes.map((index) => ({ index, type: index === commandIndex ? 'command' : 'noop', data }))
    }
    const options = { codec: jsonCodec, logStore: { read }, stateMachine: { newestVersion: 1 } }
    const configuration = { members: [], votersOutgoing: [], stateVersion }
    const checked = checkCodec(options as never, {
      firstIndex: 1,
      snapshotIndex: commitIndex,
      commitIndex,
      configuration,
      check() {},
    })
    const isRefused = await checked.then(
      () => false,
      (error: RaftError) => error.code === REFUSAL.code,
    )
    return { isRefused, readCount }
  }

  it.each([
    [9_999, true],
    [10_000, true],
    [10_001, false],
  ])('a command that is the oldest of %i committed entries is found: %s', async (commitIndex, isRefused) => {
    expect(await search({ commitIndex })).toMatchObject({ isRefused })
  })

  it('a huge log costs a bounded number of entries and bytes', async () => {
    expect(await search({ commitIndex: 1e9 })).toEqual({ isRefused: false, readCount: 10_000 })
    expect(await search({ commitIndex: 1e9, entryBytes: 2 ** 20 })).toEqual({ isRefused: false, readCount: 16 })
  })

  it('a page that the store cuts short hides no command', async () => {
    expect(await search({ commandIndex: 7, commitIndex: 10, entryBytes: 2 ** 20 })).toMatchObject({ isRefused: true })
  })

  it('an uncommitted command is ignored', async () => {
    expect(await search({ commandIndex: 6, commitIndex: 5 })).toMatchObject({ isRefused: false })
  })

  it('a program that is too old for the log is left to the check of versions', async () => {
    expect(await search({ stateVersion: 2 })).toMatchObject({ isRefused: false })
  })
})

it('a custom codec gets bytes of its own at offset 0, for commands, batches and results', async () => {
  const given: Uint8Array[] = []
  const codec: Codec<unknown> = {
    encode: (value) => Buffer.from(JSON.stringify(value)),
    decode(data) {
      given.push(data)
      const value: unknown = JSON.parse(new TextDecoder().decode(data.buffer))
      data.fill(0)
      return value
    },
  }
  const { start } = createRestarts()
  const node = await start(counter(), { codec, resultCodec: codec })
  await node.proposeMany([1, 2])
  const session = (await node.openSession()) as BatchingSession<unknown, unknown>
  expect(await session.propose(3)).toEqual(await session.propose(3, { sequence: 1 }))
  expect(await Promise.all([4, 5].map((command) => session.proposeBatched(command, {})))).toEqual([4, 5])
  await node.stop()
  expect(await (await start(counter(), { codec, resultCodec: codec })).propose(6)).toMatchObject({ result: 6 })
  expect(new Set(given.map((data) => data.constructor))).toEqual(new Set([Uint8Array]))
})
