// Prints the size of the package and of the JavaScript that each entry point loads. Only the root entry point has a
// budget, because every user loads it: `npm run lint` and `npm run package:check` fail above it.
import { statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { filesOf } from '../build/bundle-library.mjs'

/** What the root entry point loaded in version 0.2.0. `node scripts/release/size-check.mjs` prints today's figure. */
export const RECORDED_ROOT_BYTES = 1_021_479

/** How far all changes together may exceed the recorded size. */
const MARGIN = 0.1

const ROOT_BUDGET_BYTES = Math.floor(RECORDED_ROOT_BYTES * (1 + MARGIN))

/** Prints all sizes, and returns a message if the root entry point exceeds its budget. */
export function problemsOfSize({ contents, manifest, paths, packedBytes }) {
  printSize(packedBytes, 'the packed file')
  printSize(bytesOf(paths.map((path) => join(contents, path))), `the unpacked package, in ${paths.length} files`)
  for (const [subpath, { default: file }] of Object.entries(manifest.exports)) {
    if (file === undefined) continue
    const budget = subpath === '.' ? ` (budget: ${ROOT_BUDGET_BYTES.toLocaleString('en')})` : ''
    printSize(loadedBytes(join(contents, file)), `the code that ${posix.join(manifest.name, subpath)} loads${budget}`)
  }
  const excessBytes = loadedBytes(join(contents, manifest.exports['.'].default)) - ROOT_BUDGET_BYTES
  if (excessBytes <= 0) return []
  return [
    `the code that ${manifest.name} loads is ${excessBytes} bytes above its budget. Make it smaller: ` +
      "raising RECORDED_ROOT_BYTES in scripts/release/package-size.mjs needs a maintainer's approval.",
  ]
}

function printSize(bytes, name) {
  console.log(`${bytes.toLocaleString('en').padStart(10)} bytes  ${name}`)
}

/** Returns the total size of the package files that `entry` imports statically. Dynamic `import()` is not counted. */
function loadedBytes(entry) {
  return bytesOf([...filesOf(entry)])
}

function bytesOf(files) {
  return files.reduce((sum, file) => sum + statSync(file).size, 0)
}
