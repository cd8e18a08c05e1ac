// Packs the library and prints its sizes, for `npm run lint`. Exits with 1 if the root entry point exceeds its budget.
// Needs a built dist.
import { mkdtempSync, readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { problemsOfSize } from './package-size.mjs'
import { packLibrary, unpack } from './packed-library.mjs'

const directory = mkdtempSync(join(tmpdir(), 'helios-raft-size-'))
try {
  const { tarball, paths, sizeBytes } = await packLibrary(directory)
  const contents = unpack(tarball, directory)
  const manifest = JSON.parse(readFileSync(join(contents, 'package.json'), 'utf8'))
  const problems = problemsOfSize({ contents, manifest, paths, packedBytes: sizeBytes })
  for (const problem of problems) console.log(problem)
  process.exitCode = problems.length === 0 ? 0 : 1
} finally {
  await rm(directory, { recursive: true, force: true })
}
