// Packs the library and prints its sizes, for `npm run lint`. Needs a built dist.
import { mkdtempSync, readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describeSizes } from './package-size.mjs'
import { packLibrary, unpack } from './packed-library.mjs'

const directory = mkdtempSync(join(tmpdir(), 'helios-raft-size-'))
try {
  const { tarball, paths, sizeBytes } = await packLibrary(directory)
  const contents = unpack(tarball, directory)
  const manifest = JSON.parse(readFileSync(join(contents, 'package.json'), 'utf8'))
  for (const line of await describeSizes({ contents, manifest, paths, packedBytes: sizeBytes })) console.log(line)
} finally {
  await rm(directory, { recursive: true, force: true })
}
