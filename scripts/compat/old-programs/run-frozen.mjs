// Compiles the frozen programs with strict types and runs them, in a project that has the given package installed.
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ROOT } from '../../../test/integration/upgrade/release.mjs'
import { freeAddresses } from '../../../test/support/free-addresses.js'
import { COMPILER } from '../../build/compiler.mjs'

const FROZEN = fileURLToPath(new URL('frozen', import.meta.url))
const ADDRESSES = await freeAddresses(3)
/** Only a program that hangs takes so long, also on a busy machine. */
const TIMEOUT_MS = 180_000
/** Not the project's own settings, which may change while the programs don't. */
const COMPILER_OPTIONS = {
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  target: 'es2023',
  lib: ['es2023', 'esnext.disposable'],
  module: 'nodenext',
  types: ['node'],
  skipLibCheck: true,
}

/** Returns the programs written against a release, whose commit starts their file name. */
export const programsOf = (release) => readdirSync(FROZEN).filter((file) => file.startsWith(`${release}-`))

/** Returns one message per failure. */
export function runFrozen(programs, packageFolder) {
  const project = mkdtempSync(join(tmpdir(), 'helios-old-programs-'))
  const node = (...args) => spawnSync(process.execPath, args, { cwd: project, encoding: 'utf8', timeout: TIMEOUT_MS })
  try {
    createProject(project, { programs, packageFolder })
    // The compiler emits despite type errors, so one run reports both kinds of failure.
    return [
      failureOf('Frozen programs no longer compile', node(COMPILER, '-p', '.', '--pretty', 'false')),
      ...programs.map((file) =>
        failureOf(`${file} fails`, node('--enable-source-maps', file.replace(/\.mts$/, '.mjs'), ...ADDRESSES)),
      ),
    ].filter((failure) => failure !== null)
  } finally {
    rmSync(project, { recursive: true, force: true })
  }
}

function createProject(project, { programs, packageFolder }) {
  cpSync(FROZEN, project, { recursive: true })
  const config = { compilerOptions: { ...COMPILER_OPTIONS, sourceMap: true }, files: programs }
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify(config))
  const modules = join(project, 'node_modules')
  mkdirSync(modules)
  symlinkSync(packageFolder, join(modules, 'helios-raft'), 'junction')
  for (const name of ['@types', 'abstract-level', 'fast-check']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(modules, name), 'junction')
  }
}

function failureOf(title, { status, signal, error, stdout, stderr }) {
  if (status === 0) return null
  return `${title} (${error?.message ?? signal ?? `exit code ${status}`}):\n${`${stdout}${stderr}`.trim()}`
}
