// Size budgets for the package and for the JavaScript that each entry point loads. `npm run lint` and
// `npm run package:check` fail when one is exceeded. Raising a limit needs a maintainer's approval.
import { statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { filesOf } from '../build/bundle-library.mjs'

/** How far a size may exceed its recorded one, so that a better message or a small fix needs no approval. */
const MARGIN = 0.05

/** Sizes in bytes, recorded at release ca33881c. A new entry point adds its own. */
const RECORDED = {
  packed: 3_077_672,
  unpacked: 9_400_339,
  // The JavaScript that each entry point loads, excluding dependencies.
  '.': 984_570,
  './core': 162_746,
  './level': 183_982,
  './wal': 170_478,
  './files': 61_688,
  './tcp': 156_929,
  './prometheus': 33_368,
  './cluster': 1_753_081,
  './abstract-level': 333_988,
  './bullmq': 561_276,
  './status-page': 112_097,
  './admin': 38_000,
  './opentelemetry': 10_590,
  './testing': 2_312_839,
}

/** Maximum number of files in the package. */
const FILES_MAX = 1_500

const budgetOf = (key) => ({ limit: Math.floor((RECORDED[key] ?? 0) * (1 + MARGIN)), constant: `RECORDED['${key}']` })

const bytesOf = (files) => files.reduce((sum, file) => sum + statSync(file).size, 0)

/** Returns the total size of the package files that `entry` imports statically. Dynamic `import()` is not counted. */
const loadedBytes = (entry) => bytesOf([...filesOf(entry)])

/** Prints all sizes, and returns a message for each exceeded limit. */
export function problemsOfSize({ contents, manifest, paths, packedBytes }) {
  const entries = Object.entries(manifest.exports).filter(([, { default: file }]) => file !== undefined)
  const unpackedBytes = bytesOf(paths.map((path) => join(contents, path)))
  const sizes = [
    { name: 'the packed file', size: packedBytes, ...budgetOf('packed') },
    { name: 'the unpacked package', size: unpackedBytes, ...budgetOf('unpacked') },
    ...entries.map(([subpath, { default: file }]) => ({
      name: `the code that ${posix.join(manifest.name, subpath)} loads`,
      size: loadedBytes(join(contents, file)),
      ...budgetOf(subpath),
    })),
  ]
  for (const { name, size, limit } of sizes) console.log(`${kilobytes(size)} of ${kilobytes(limit)}  ${name}`)
  const files = { name: 'the package', size: paths.length, limit: FILES_MAX, constant: 'FILES_MAX', unit: 'files' }
  return [...sizes, files].filter(({ size, limit }) => size > limit).map(describeExcess)
}

function describeExcess({ name, size, limit, constant, unit = 'bytes' }) {
  return (
    `${name} has ${size} ${unit}, ${size - limit} above its budget of ${limit}. Make it smaller: ` +
    `raising ${constant} in scripts/release/package-size.mjs needs a maintainer's approval.`
  )
}

const kilobytes = (bytes) =>
  `${Math.ceil(bytes / 1000)
    .toLocaleString('en')
    .padStart(6)} kB`
