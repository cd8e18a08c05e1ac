// Size budgets for the package and for the JavaScript that each entry point loads. `npm run lint` and
// `npm run package:check` fail when one is exceeded. Raising a limit needs a maintainer's approval.
import { statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { filesOf } from '../build/bundle-library.mjs'

/** Maximum tarball size, in bytes. Like the limits of the entry points, it is slightly above the current size. */
const PACKED_MAX = 3_126_000
/** Maximum size of the unpacked files, in bytes, and their maximum number. */
const UNPACKED_MAX = 10 * 2 ** 20
const FILES_MAX = 1_500
/** Maximum bytes of JavaScript loaded per entry point, excluding dependencies. */
const LOADED_MAX = {
  '.': 984_800,
  './core': 166_400,
  './level': 184_000,
  './wal': 172_500,
  './files': 63_900,
  './tcp': 163_400,
  './prometheus': 33_400,
  './cluster': 1_775_200,
  './abstract-level': 336_900,
  './bullmq': 575_100,
  './status-page': 114_600,
  './opentelemetry': 12_100,
  './testing': 2_340_000,
}

const bytesOf = (files) => files.reduce((sum, file) => sum + statSync(file).size, 0)

/** Returns the total size of the package files that `entry` imports statically. Dynamic `import()` is not counted. */
const loadedBytes = (entry) => bytesOf([...filesOf(entry)])

/** Prints all sizes, and returns a message for each exceeded limit. */
export function problemsOfSize({ contents, manifest, paths, packedBytes }) {
  const entries = Object.entries(manifest.exports).filter(([, { default: file }]) => file !== undefined)
  const unpackedBytes = bytesOf(paths.map((path) => join(contents, path)))
  const sizes = [
    { name: 'the packed file', size: packedBytes, limit: PACKED_MAX, constant: 'PACKED_MAX' },
    { name: 'the unpacked package', size: unpackedBytes, limit: UNPACKED_MAX, constant: 'UNPACKED_MAX' },
    ...entries.map(([subpath, { default: file }]) => ({
      name: `the code that ${posix.join(manifest.name, subpath)} loads`,
      size: loadedBytes(join(contents, file)),
      limit: LOADED_MAX[subpath] ?? 0,
      constant: `LOADED_MAX['${subpath}']`,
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
