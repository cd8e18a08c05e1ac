// `npm run sbom [-- FILE]`: generates the package's CycloneDX bill of materials: its runtime dependencies, at the
// lockfile versions that the tests ran with. Prints it, or writes it to FILE. npm generates it in a temporary folder
// without workspaces or dev dependencies.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commandLine } from '../build/programs.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
for (const field of ['workspaces', 'devDependencies', 'overrides', 'scripts']) delete manifest[field]
// Drop this project's npm_* variables, so that they don't affect npm in another folder.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_')))
const temporary = mkdtempSync(join(tmpdir(), 'helios-raft-sbom-'))
// npm uses the folder name as the package name.
const folder = join(temporary, manifest.name)

function npm(...args) {
  const options = { cwd: folder, env, encoding: 'utf8', maxBuffer: 2 ** 26 }
  return execFileSync(...commandLine('npm', [...args, '--package-lock-only', '--omit=dev']), {
    ...options,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
}

/** npm keeps a nested workspace that the lockfile lists, and then reports its dependencies as missing. */
function lockfileWithoutWorkspaces() {
  const lockfile = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  const packages = Object.entries(lockfile.packages).filter(
    ([path, { link }]) => !link && !path.startsWith('examples/'),
  )
  return { ...lockfile, packages: Object.fromEntries(packages) }
}

try {
  mkdirSync(folder)
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest))
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify(lockfileWithoutWorkspaces()))
  npm('install', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error')
  const sbom = npm('sbom', '--sbom-format=cyclonedx', '--sbom-type=library')
  const names = new Set(JSON.parse(sbom).components.map(({ name }) => name))
  const missing = Object.keys(manifest.dependencies).filter((name) => !names.has(name))
  if (missing.length > 0) throw new Error(`npm left out ${missing.join(', ')}`)
  const [, , file] = process.argv
  if (file === undefined) process.stdout.write(sbom)
  else writeFileSync(resolve(file), sbom)
} finally {
  rmSync(temporary, { recursive: true, force: true })
}
