// Installs the binaries of other runtimes through npm, and caches each in its own folder under node_modules.
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { commandLine } from '../../build/programs.mjs'

const cache = fileURLToPath(new URL('../../../node_modules/.cache/runtimes', import.meta.url))
const run = promisify(execFile)

/** Resolves with the path of the binary for an entry of `RUNTIMES`, installing it if necessary. */
export async function binaryOf({ package: name, version, binary }) {
  const folder = join(cache, `${name}-${version}`)
  const found = find(folder, binary)
  if (found !== null) return found
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n')
  console.error(`fetching ${name} ${version} ...`)
  const args = ['install', '--no-audit', '--no-fund', '--no-save', '--ignore-scripts', `${name}@${version}`]
  await run(...commandLine('npm', args), { cwd: folder })
  const installed = find(folder, binary)
  if (installed === null) throw new Error(`${name}@${version} has no program for this machine`)
  return installed
}

/** Resolves with the highest published version of the major version `version`, or of all for `*`. The tag `latest` may mark an older release line. */
export async function newestVersionOf({ package: name, version: major }) {
  const { stdout } = await run(...commandLine('npm', ['view', '--json', name, 'versions']))
  const newest = JSON.parse(stdout)
    .filter((version) => /^\d+\.\d+\.\d+$/.test(version) && (major === '*' || version.startsWith(`${major}.`)))
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .at(-1)
  if (newest === undefined) throw new Error(`the registry has no ${name}@${major}`)
  return newest
}

function find(folder, binary) {
  const modules = join(folder, 'node_modules')
  if (!existsSync(modules)) return null
  const paths = readdirSync(modules, { recursive: true }).map((path) => path.split(sep).join('/'))
  const path = paths.find((each) => binary.test(each))
  return path === undefined ? null : join(modules, path)
}
