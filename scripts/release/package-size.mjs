// Measures the package, and the code that its root entry point adds to a user's bundle. No size has a limit: code that
// is arranged to fit one gets harder to read.
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'
import { failOnWarning, isPackage } from '../build/bundle-library.mjs'

/** Resolves with one line of text for each size of the package that is unpacked in `contents`. */
export async function describeSizes({ contents, manifest, paths, packedBytes }) {
  const rootBytes = await treeShakenBytes(contents, manifest.exports['.'].default)
  const unpackedBytes = paths.reduce((sum, path) => sum + statSync(join(contents, path)).size, 0)
  return [
    lineOf(rootBytes, 'the root entry point, tree-shaken but not minified, without its dependencies'),
    lineOf(packedBytes, 'the packed file'),
    lineOf(unpackedBytes, `the unpacked package, in ${paths.length} files`),
  ]
}

/** Resolves with the size of what a bundler keeps for a program that uses every export of `entry`. */
async function treeShakenBytes(contents, entry) {
  await using bundle = await rolldown({
    // The bundle names each module by its path from here, and its size must not depend on where the package is.
    cwd: contents,
    input: join(contents, entry),
    platform: 'node',
    external: isPackage,
    onLog: failOnWarning,
  })
  const { output } = await bundle.generate({ format: 'esm', comments: false })
  return output.reduce((sum, { code }) => sum + Buffer.byteLength(code), 0)
}

function lineOf(bytes, name) {
  return `${bytes.toLocaleString('en').padStart(10)} bytes  ${name}`
}
