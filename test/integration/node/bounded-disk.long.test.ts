// Disk usage stays bounded when a small state is overwritten continuously, with default settings and real files.
import { randomBytes } from 'node:crypto'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { bytesCodec, MemoryNetwork, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const MIB = 1024 * 1024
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
  ['walStorage', walStorage, 256 * MIB],
  ['levelStorage', levelStorage, 448 * MIB],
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
  },
)
