// Loads the parts of the library that a measured node is built from, out of this checkout or another one.
import type { RaftStorage } from 'helios-raft'
import { importFrom } from './checkouts.js'
import type { Store } from './stores.js'

export type Library = Awaited<ReturnType<typeof loadLibrary>>

export async function loadLibrary(checkout: string) {
  const [main, { TcpTransport }, { levelStorage }, { walStorage }] = await Promise.all([
    importFrom(checkout, '.'),
    importFrom(checkout, './tcp'),
    importFrom(checkout, './level'),
    importFrom(checkout, './wal'),
  ])
  const storages: { readonly [S in Store]: (directory: string) => RaftStorage } = {
    memory: () => main.memoryStorage(),
    level: (directory) => levelStorage({ directory }),
    wal: (directory) => walStorage({ directory }),
  }
  return { ...main, TcpTransport, storages }
}
