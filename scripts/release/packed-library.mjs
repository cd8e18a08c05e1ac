// Builds the package as it is published, with bundled modules and only the files that users can reach. A plain
// `npm pack` gives an equivalent package with sources and source maps, which is larger and starts more slowly.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commandLine, extractArchive } from '../build/programs.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Matches relative Markdown links to other files. */
export const LINK = /(!?)\[([^\]]*)\]\(([^)\s:#]+)(#[^)\s]*)?\)/g

/** Packs the contents of `from` into `directory`. Returns the tarball's path, its file list and its size. */
export function pack(from, directory) {
  // Under `npm run --silent`, npm would not print why it failed.
  const args = ['pack', '--json', '--ignore-scripts', '--loglevel=error', '--pack-destination', directory]
  const options = { cwd: from, encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 26 }
  const answer = execFileSync(...commandLine('npm', args), options)
  // npm 12 prints an object keyed by package name, and earlier versions an array.
  const [packed] = Object.values(JSON.parse(answer))
  if (packed?.filename === undefined) throw new Error(`npm pack named no file, but printed: ${answer.slice(0, 500)}`)
  const { filename, files, size } = packed
  return { tarball: join(directory, filename), paths: files.map(({ path }) => path), sizeBytes: size }
}

/** Extracts a tarball into `directory/package` and returns that path. */
export function unpack(tarball, directory) {
  extractArchive(readFileSync(tarball), directory)
  return join(directory, 'package')
}

/**
 * Packs the library into `directory`. Resolves with the tarball's path, its file list and its size. Needs a built dist.
 * `.ci/run` changes no source between its checks, so it names a folder in PACK_CACHE through which they share one pack.
 */
export async function packLibrary(directory) {
  const cache = process.env.PACK_CACHE
  if (!cache) return packAgain(directory)
  // A copy of the sources that a check packs must not get this checkout's package.
  const record = join(cache, `${createHash('sha256').update(root).digest('hex')}.json`)
  if (!existsSync(record)) {
    // Another process may pack concurrently, so the record appears atomically.
    const folder = mkdtempSync(join(cache, 'pack-'))
    const unfinished = join(folder, 'record.json')
    writeFileSync(unfinished, JSON.stringify(await packAgain(folder)))
    renameSync(unfinished, record)
  }
  const packed = JSON.parse(readFileSync(record, 'utf8'))
  const tarball = join(directory, basename(packed.tarball))
  mkdirSync(directory, { recursive: true })
  copyFileSync(packed.tarball, tarball)
  return { ...packed, tarball }
}

async function packAgain(directory) {
  // The bundler reports real paths. Only the native call also expands Windows's short names, such as RUNNER~1.
  const stage = realpathSync.native(mkdtempSync(join(tmpdir(), 'helios-raft-pack-')))
  try {
    const contents = unpack(pack(root, stage).tarball, stage)
    // Imported here, because it loads the compiler and the bundler, which `pack` alone doesn't need.
    const { slimPackage } = await import('./slim-package.mjs')
    await slimPackage(contents)
    mkdirSync(directory, { recursive: true })
    return pack(contents, directory)
  } finally {
    await rm(stage, { recursive: true, force: true })
  }
}
