// Disk usage stays bounded when a small state is overwritten continuously, with default settings and real files.
import { randomBytes } from 'node:crypto'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { bytesCodec, MemoryNetwork, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const MIB = 1024 * 1024
/** Twice the most that the default snapshot policy keeps in the log: `trailingBytes` and `everyBytes`, 64 MiB each. */
const RETAINED_BYTES = 256 * MIB
/**
 * What docs/reference/disk-space.md allows for `levelStorage`. LevelDB deletes in the background, so its peak depends on
 * how far its compaction thread falls behind. It stops writes at 12 flushed buffers, and a compaction then holds those,
 * two levels of earlier entries, and its own copy of the log.
 */
const LEVEL_PEAK_BYTES = 512_000_000 + 240 * MIB
const KEYS = 20
/** Random, because LevelDB compresses. */
const VALUE = randomBytes(200_000)

class Values {
  readonly #values = new Map<number, Uint8Array>()

  apply(value: Uint8Array, { index }: { index: number }): void {
    this.#values.set(index % KEYS, value)
  }

  async *snapshot(): AsyncIterable<Uint8Array> {
    yield Buffer.concat([...this.#values.values()])
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const _ of chunks);
  }
}

async function bytesIn(directory: string): Promise<number> {
  const names = await readdir(directory, { recursive: true })
  // A file may be removed meanwhile.
  const files = await Promise.all(names.map((name) => stat(join(directory, name)).catch(() => ({ size: 0 }))))
  return files.reduce((sum, { size }) => sum + size, 0)
}

it.each([
  ['walStorage', walStorage, RETAINED_BYTES],
  ['levelStorage', levelStorage, LEVEL_PEAK_BYTES],
])(
  'disk usage with %s stays bounded while twenty large values are overwritten repeatedly',
  { timeout: 300_000 },
  async (_, storage, boundBytes) => {
    const directory = tempDirectory('helios-bounded-')
    const plugins = { ...storage({ directory }), transport: new MemoryNetwork().transport('a'), codec: bytesCodec }
    const bootstrap = [{ id: 'a', address: 'a' }]
    const node = new RaftNode({ id: 'a', bootstrap, ...plugins, stateMachine: new Values() })
    onTestFinished(() => node.stop())
    await node.start()
    for (let written = 0; written < 1.5 * boundBytes; written += KEYS * VALUE.length) {
      await Promise.all(Array.from({ length: KEYS }, () => node.propose(VALUE, { timeoutMs: 60_000 })))
      expect(await bytesIn(directory)).toBeLessThan(boundBytes)
    }
    // However far the compactions had fallen behind, they must catch up without another write.
    await poll(async () => (await bytesIn(directory)) < RETAINED_BYTES, {
      timeoutMs: 60_000,
      description: 'the space of the compacted entries to be reclaimed',
    })
  },
)
