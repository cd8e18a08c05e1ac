// Builds the package as it is published, with bundled modules and only the files that users can reach. A plain
// `npm pack` gives an equivalent package with sources and source maps, which is larger and starts more slowly.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { slimPackage } from './slim-package.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Matches relative Markdown links to other files. */
export const LINK = /(!?)\[([^\]]*)\]\(([^)\s:#]+)(#[^)\s]*)?\)/g

function run(command, args, cwd) {
  const options = { cwd, encoding: 'utf8', shell: process.platform === 'win32', maxBuffer: 2 ** 26 }
  const { status, stdout, stderr, error } = spawnSync(command, args, options)
  if (error) throw error
  if (status !== 0) throw new Error(`${command} ${args[0]} ended with ${status}: ${stderr}`)
  return stdout
}

/** Packs the contents of `from`. */
export function pack(from, directory) {
  const args = ['pack', '--json', '--ignore-scripts', '--pack-destination', directory]
  const [{ filename, files, size }] = JSON.parse(run('npm', args, from))
  return { tarball: join(directory, filename), paths: files.map(({ path }) => path), sizeBytes: size }
}

/** Extracts a tarball into `directory/package` and returns that path. */
export function unpack(tarball, directory) {
  run('tar', ['-xzf', tarball, '-C', directory], directory)
  return join(directory, 'package')
}

/**
 * Packs the library into `directory`. Resolves with the tarball's path, its file list and its size. Needs a built dist.
 */
export async function packLibrary(directory) {
  const stage = realpathSync(mkdtempSync(join(tmpdir(), 'helios-raft-pack-')))
  try {
    const contents = unpack(pack(root, stage).tarball, stage)
    await slimPackage(contents)
    mkdirSync(directory, { recursive: true })
    return pack(contents, directory)
  } finally {
    rmSync(stage, { recursive: true, force: true })
  }
}
