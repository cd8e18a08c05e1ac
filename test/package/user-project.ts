// A user's project: the fixture, copied outside this repository, and the checks that must pass however the package was
// installed. Installs nothing itself.
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify, stripVTControlCharacters } from 'node:util'
import { expect } from 'vitest'
import { commandLine } from '../../scripts/build/programs.mjs'

export const root: string = fileURLToPath(new URL('../..', import.meta.url))

export const execute = promisify(execFile)

/**
 * The environment without the variables that `npm test` sets for this project. They must not reach another project's
 * package manager, and `--silent` must not hide its output.
 */
export const env: NodeJS.ProcessEnv = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^npm_(package|lifecycle|command|config_(local_prefix|loglevel))/.test(name),
  ),
)

export function makeDirectory(name: string): string {
  return realpathSync(mkdtempSync(join(tmpdir(), `helios-raft-${name}-`)))
}

/** Creates a copy of the fixture and of the README's first sample, with nothing installed. */
export function createProject(): string {
  const project = makeDirectory('user')
  cpSync(join(root, 'test/package/fixture'), project, { recursive: true })
  const samples = readFileSync(join(root, 'README.md'), 'utf8').matchAll(
    /```ts\n(\/\/ (counter|memory)\.mts\n[^]*?)```/g,
  )
  // The fixture's compiler options need the extension of the compiled file.
  for (const [, code = '', name] of samples) {
    writeFileSync(join(project, `src/readme-${name}.mts`), code.replace('./counter.mts', './readme-counter.mjs'))
  }
  return project
}

export async function npm(args: readonly string[], cwd: string): Promise<string> {
  const { stdout } = await execute(...commandLine('npm', args), { cwd, env })
  return stdout
}

/** Packs the package as it is built now, as for its users. Returns the path of the file in `directory`. */
export async function pack(directory: string): Promise<string> {
  const { stdout } = await execute(process.execPath, [join(root, 'scripts/release/pack-library.mjs'), directory], {
    env,
  })
  return stdout.trim()
}

const COMPILER: string = join(root, 'node_modules/typescript-native/bin/tsc')

/** Returns the compiler's output, which is empty on success. */
export async function compile(
  project: string,
  config: string,
  { compiler = COMPILER, options = [] }: { compiler?: string; options?: readonly string[] } = {},
): Promise<string> {
  const args = [compiler, '--project', config, '--typeRoots', join(root, 'node_modules/@types'), ...options]
  const outcome = await execute(process.execPath, args, { cwd: project }).catch((error: { stdout: string }) => error)
  return outcome.stdout
}

/** Runs a program, and returns its last output line, parsed as JSON, and the signal that terminated it. */
export async function runProgram(
  project: string,
  name: string,
  ...args: readonly string[]
): Promise<{ printed: unknown; signal: string | null }> {
  const outcome = await execute(process.execPath, [join(project, 'out', name), ...args], {
    cwd: project,
    timeout: 60_000,
    killSignal: 'SIGTERM',
  }).catch((error: { stdout: string; stderr: string; signal: string | null }) => error)
  const line = outcome.stdout.trim().split('\n').at(-1)
  expect(line, outcome.stderr).toBeTruthy()
  return { printed: JSON.parse(String(line)), signal: 'signal' in outcome ? outcome.signal : null }
}

export async function expectReadmeSampleToRun(project: string): Promise<void> {
  const { stdout } = await execute(process.execPath, ['out/readme-memory.mjs'], { cwd: project, timeout: 60_000 })
  expect(stripVTControlCharacters(stdout)).toBe('2\n4\n6\n')
}

export async function expectThreeNodesInMemory(project: string): Promise<void> {
  expect(await runProgram(project, 'memory.js')).toEqual({
    printed: { results: [1, 2, 3], reads: [3, 3, 3], code: 'RAFT_ABORTED', roles: ['stopped', 'stopped', 'stopped'] },
    signal: null,
  })
}

/** Starts one node three times on the same directory; the second one kills itself. */
export async function expectNodeToKeepItsState(project: string, store: 'level' | 'wal'): Promise<void> {
  const directory = join(project, `data-${store}`)
  const starts = [
    await runProgram(project, 'durable.js', store, directory),
    await runProgram(project, 'durable.js', store, directory, 'kill'),
    await runProgram(project, 'durable.js', store, directory),
  ]
  expect(starts).toEqual([
    { printed: { before: 0, after: 1 }, signal: null },
    { printed: { before: 1, after: 2 }, signal: 'SIGKILL' },
    { printed: { before: 2, after: 3 }, signal: null },
  ])
}
