// Extracts the documentation samples into files, and runs them.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import { recordCheck } from '../../unit/docs/check-report.js'
import { tempDirectory } from '../../support/temp-directory.js'

export const root = fileURLToPath(new URL('../../..', import.meta.url))
const children: ChildProcess[] = []
const groups: ChildProcess[] = []

// `npm run docs:check` tracks which samples are run, so every program started from here reports the files it loads.
if (process.env['DOCS_CHECK_NOTES'] !== undefined) {
  const noteLoads = new URL('../../../scripts/docs/docs-check/note-loads.mjs', import.meta.url).href
  process.env['NODE_OPTIONS'] = `--import=${noteLoads}`
}

/** For afterEach. */
export async function cleanUp(): Promise<void> {
  for (const child of children.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
  for (const { pid } of groups.splice(0)) {
    try {
      process.kill(-(pid ?? Number.NaN), 'SIGKILL')
    } catch {
      // The whole process group has already exited.
    }
  }
}

/** Registers a child process for `cleanUp` to kill if it is still running. */
export function killOnCleanUp(child: ChildProcess): void {
  children.push(child)
}

/**
 * Writes a page's samples to a directory inside the package, where importing its name resolves to the built package.
 */
export function samplesOf(page: string, into?: string): string {
  const directory = into ?? tempDirectory('docs-', { parent: join(root, 'data') })
  const blocks = [...readFileSync(join(root, page), 'utf8').matchAll(/```js\n(\/\/ (\S+\.mjs)\n[^]*?)```/g)]
  expect(blocks.length).toBeGreaterThan(0)
  for (const [, body = '', name = ''] of blocks) writeFileSync(join(directory, name), body)
  recordCheck({ page, directory })
  return directory
}

/** Like `samplesOf`, for a guide whose samples import `cluster-options.mjs`. */
export function clusterSamplesOf(page: string): string {
  return samplesOf(page, samplesOf('docs/reference/cluster.md'))
}

export async function run(cwd: string, args: readonly string[]): Promise<{ code: number | null; printed: string }> {
  const options = args.includes('--test') ? ['--test-reporter=tap'] : []
  const env = { ...process.env }
  // Set by an enclosing test runner; the child would report to that runner instead of printing.
  delete env['NODE_TEST_CONTEXT']
  const child = spawn(process.execPath, [...options, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
  killOnCleanUp(child)
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      printed += chunk.toString()
    })
  }
  const [code] = (await once(child, 'close')) as [number | null]
  return { code, printed }
}

/** Returns the shell code blocks of a page. */
export function commandsOf(page: string): readonly string[] {
  return [...readFileSync(join(root, page), 'utf8').matchAll(/```sh\n([^]*?)```/g)].map(([, text = '']) => text)
}

/**
 * Runs the commands that a reader would type in a clone, in `cwd`. `npx` is stripped, because it would look for the
 * programs in that directory.
 */
export function runShell(commands: string, cwd: string): ChildProcess {
  const env = { ...process.env, PATH: join(root, 'node_modules/.bin') + delimiter + process.env['PATH'] }
  // The compiler doesn't make the library's own program executable.
  const own = `"${process.execPath}" "${join(root, 'dist/cli/cli-main.js')}" `
  const text = commands.replaceAll(/npx (?:--no -- )?helios-raft /g, own).replace(/(^|\s)npx /g, '$1')
  // Use a separate process group, because programs started with & outlive their shell.
  const child = spawn('sh', ['-c', text], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
  groups.push(child)
  return child
}

export { freePorts } from '../../support/free-addresses.js'
