// Checks that the bare baseline programs really do the work that the library is compared with. Nothing is timed.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Level } from 'level'
import { describe, expect, it, vi } from 'vitest'
import { syncedBatches } from '../../../benchmarks/src/cluster/bare-level.js'
import { follow, lead, recycledFile, type Save } from '../../../benchmarks/src/cluster/bare-node.js'
import { answerOk } from '../../../benchmarks/src/peers/bare-answers.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

function socketTo(receive: (chunk: Buffer) => void): Duplex {
  return new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      receive(chunk)
      done()
    },
  })
}

/** A fake disk whose writes complete when the test calls `finish()`. */
function heldDisk() {
  const writes: Buffer[] = []
  const pending: (() => void)[] = []
  const save: Save = (bytes, done) => {
    writes.push(bytes)
    pending.push(done)
  }
  const finish = async () => {
    pending.shift()?.()
    await nextTurn()
  }
  return { writes, save, finish }
}

/** The connections deliver one byte at a time, so every frame is split. */
function bareCluster() {
  const disks = [heldDisk(), heldDisk(), heldDisk()] as const
  const connect = (save: Save): Duplex => {
    const near: Duplex = socketTo((chunk) => chunk.forEach((byte) => far.push(Buffer.of(byte))))
    const far: Duplex = socketTo((chunk) => chunk.forEach((byte) => near.push(Buffer.of(byte))))
    follow(far, save)
    return near
  }
  const propose = lead([connect(disks[1].save), connect(disks[2].save)], disks[0].save)
  const answered: string[] = []
  const send = async (...commands: readonly string[]) => {
    for (const command of commands) void propose(Buffer.from(command)).then(() => answered.push(command))
    await nextTurn()
  }
  return { disks, answered, send }
}

const commandsIn = (writes: readonly Buffer[]) => writes.map((bytes) => bytes.toString('latin1').match(/[a-z]{3,}/g))

describe('bare-node', () => {
  it.each([
    [0, 1],
    [2, 0],
    [1, 2],
  ] as const)(
    "the benchmark's baseline replication program answers a command only after two of its three nodes (%i and %i) have written it to disk",
    async (first, second) => {
      const { disks, answered, send } = bareCluster()
      await send('one')
      await disks[first].finish()
      expect(answered).toEqual([])
      await disks[second].finish()
      expect(answered).toEqual(['one'])
    },
  )

  it("the benchmark's baseline replication program batches commands that arrive in the same event loop turn or during a disk write", async () => {
    const { disks, answered, send } = bareCluster()
    const [leader, follower] = disks
    await send('one', 'two')
    await send('three')
    await send('four')
    await leader.finish()
    await send('five')
    await leader.finish()
    expect(commandsIn(leader.writes)).toEqual([['one', 'two'], ['three', 'four'], ['five']])
    await follower.finish()
    expect(answered).toEqual(['one', 'two'])
    expect(commandsIn(follower.writes)).toEqual([
      ['one', 'two'],
      ['three', 'four', 'five'],
    ])
    await follower.finish()
    expect(answered).toEqual(['one', 'two', 'three', 'four'])
  })

  // The file stays open until the process exits.
  it.runIf(has('openFileChanges'))(
    "the benchmark's fixed-size log file (recycledFile) wraps around to its start when full, instead of growing",
    async () => {
      const directory = tempDirectory('helios-bare-')
      const save = recycledFile(join(directory, 'log'), 8)
      for (const text of ['aaa', 'bbb', 'ccc']) await new Promise<void>((done) => save(Buffer.from(text), done))
      expect(readFileSync(join(directory, 'log'), 'latin1')).toBe('cccbbb\0\0')
    },
  )
})

it("the benchmark's baseline server answers each request once, even if requests are pipelined or split across chunks", async () => {
  const answers: string[] = []
  const socket = socketTo((chunk) => answers.push(String(chunk)))
  answerOk(socket)
  const get = '*2\r\n$3\r\nGET\r\n$1\r\nk\r\n'
  for (const chunk of [get, get.repeat(3), get.slice(0, 6), get.slice(6)]) {
    socket.push(chunk)
    await nextTurn()
  }
  expect(answers).toEqual(['+OK\r\n', '+OK\r\n+OK\r\n+OK\r\n', '+OK\r\n'])
})

describe('syncedBatches', () => {
  it('bare-level saves the frames of a write in one synced batch, each under its own ascending key', async () => {
    const database = new Level<string, Buffer>(tempDirectory('helios-bare-level-'), { valueEncoding: 'buffer' })
    await database.open()
    const batch = database.batch()
    const write = vi.spyOn(batch, 'write')
    vi.spyOn(database, 'batch').mockReturnValueOnce(batch as never)
    const frames = Array.from({ length: 12 }, (_, number) => Buffer.of(8, 0, 0, 0, number, 0, 0, 0))

    await new Promise<void>((resolve) => syncedBatches(database)(Buffer.concat(frames), resolve))

    const saved = await database.values().all()
    await database.close()
    expect(saved).toEqual(frames)
    expect(write.mock.calls).toEqual([[{ sync: true }]])
  })
})
