// Starts npm, tar and the development tools without a shell, which would split a path at its spaces. On Windows, npm and
// the programs in node_modules/.bin are batch files that only a shell can start, so Node.js runs their scripts instead.
// It imports no package, because it also starts the first install.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))

/**
 * Returns the first two arguments for `spawn`, `execFile` or their synchronous forms:
 * `spawn(...commandLine('npm', ['ci']), options)`. Any other program is left for the system to find.
 */
export function commandLine(program, args, machine = process) {
  if (program === 'node') return [machine.execPath, [...args]]
  const script = ['npm', 'npx'].includes(program) ? npmScript(program, machine) : toolScript(program)
  return script === undefined ? [program, [...args]] : [machine.execPath, [script, ...args]]
}

/** Prefers the npm that started this process. pnpm, Yarn and Bun set `npm_execpath` too, but to themselves. */
function npmScript(program, { env, execPath, platform }) {
  const { npm_execpath: packageManager = '', PATH = '' } = env
  const folders = basename(packageManager) === 'npm-cli.js' ? [dirname(packageManager)] : []
  if (platform === 'win32') {
    const prefixes = [...PATH.replaceAll('"', '').split(delimiter).filter(Boolean), dirname(execPath)]
    folders.push(...prefixes.map((prefix) => join(prefix, 'node_modules/npm/bin')))
  }
  return folders.map((folder) => join(folder, `${program}-cli.js`)).find((script) => existsSync(script))
}

/** Returns the script of a program in node_modules/.bin. The lockfile names it alike on every system. */
function toolScript(program) {
  const { packages = {} } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  for (const [folder, { bin = {} }] of Object.entries(packages)) {
    const isNested = folder.includes('/node_modules/')
    if (!isNested && Object.hasOwn(bin, program)) return join(root, folder, bin[program])
  }
  return undefined
}

/** Extracts the bytes of a tar archive, which may be gzipped, into an existing folder. */
export function extractArchive(bytes, folder) {
  // tar gets no path: GNU tar takes `C:` for a remote host, and a backslash for an escape.
  const name = '.extracted-archive'
  writeFileSync(join(folder, name), bytes, { flag: 'wx' })
  try {
    // oxlint-disable-next-line helios/portable-programs -- the one place that starts tar
    execFileSync('tar', ['-xf', name], { cwd: folder, stdio: 'pipe' })
  } finally {
    unlinkSync(join(folder, name))
  }
}
