// The samples of the pages of the documentation as files, and programs that run them.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect } from 'vitest'
import { note } from '../unit/docs/checked.js'

export const root = fileURLToPath(new URL('../..', import.meta.url))
const children: ChildProcess[] = []
const groups: ChildProcess[] = []
const directories: string[] = []

// `npm run docs:check` wants to know which samples are run: all programs that are started from here tell it.
if (process.env['DOCS_CHECK_NOTES'] !== undefined) {
  const noteLoads = new URL('../../scripts/docs-check/note-loads.mjs', import.meta.url).href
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
      // All of them have ended.
    }
  }
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true })
}

/** Is killed by `cleanUp` if it runs until then. */
export function follow(child: ChildProcess): void {
  children.push(child)
}

/** Is removed by `cleanUp`. */
export function removeLater(directory: string): string {
  directories.push(directory)
  return directory
}

/** Writes the samples of a page into a folder inside the package, where its own name means the built package. */
export function samplesOf(page: string, into?: string): string {
  mkdirSync(join(root, 'data'), { recursive: true })
  const directory = into ?? mkdtempSync(join(root, 'data', 'docs-'))
  if (into === undefined) directories.push(directory)
  const blocks = [...readFileSync(join(root, page), 'utf8').matchAll(/```js\n(\/\/ (\S+\.mjs)\n[^]*?)```/g)]
  expect(blocks.length).toBeGreaterThan(0)
  for (const [, body = '', name = ''] of blocks) writeFileSync(join(directory, name), body)
  note({ page, directory })
  return directory
}

/** One sample of a page as a module, for tests of what it exports. */
export async function importSample(page: string, name: string): Promise<unknown> {
  const sample = pathToFileURL(join(samplesOf(page), name)).href
  note({ loaded: sample })
  return import(sample)
}

export async function run(cwd: string, args: readonly string[]): Promise<{ code: number | null; printed: string }> {
  const options = args.includes('--test') ? ['--test-reporter=tap'] : []
  const env = { ...process.env }
  // Set by a test runner around this one: its child would report to it instead of printing.
  delete env['NODE_TEST_CONTEXT']
  const child = spawn(process.execPath, [...options, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
  follow(child)
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      printed += chunk.toString()
    })
  }
  const [code] = (await once(child, 'close')) as [number | null]
  return { code, printed }
}

/** The blocks of commands of a page. */
export function commandsOf(page: string): readonly string[] {
  return [...readFileSync(join(root, page), 'utf8').matchAll(/```sh\n([^]*?)```/g)].map(([, text = '']) => text)
}

/** What a reader of the page types in a clone, run where its files may lie. `npx` is left out: it would look for the programs there. */
export function typed(commands: string, cwd: string): ChildProcess {
  const env = { ...process.env, PATH: join(root, 'node_modules/.bin') + delimiter + process.env['PATH'] }
  const text = commands.replace(/(^|\s)npx /g, '$1')
  // A group of its own: programs that were begun with & outlive their shell.
  const child = spawn('sh', ['-c', text], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
  groups.push(child)
  return child
}

export { freePorts } from '../support/free-addresses.js'
