// Tests the script that makes a single command work on a fresh clone. It runs in a temporary tree with a fake npm and a
// fake compiler that only record their calls.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const scripts = fileURLToPath(new URL('../../../scripts', import.meta.url))
const children: ChildProcess[] = []

const NPM_PATH = 'programs/npm-cli.js'
/** A fake npm. It is slow on purpose, so that concurrent installs would be detected. */
const NPM = `
const { appendFileSync, mkdirSync, writeFileSync } = require('node:fs')
appendFileSync('calls', 'install begins\\n')
if (process.env.NPM_FAILS) process.exit(7)
setTimeout(() => {
  mkdirSync('node_modules/typescript-native/bin', { recursive: true })
  writeFileSync('node_modules/typescript-native/bin/tsc', "require('node:fs').appendFileSync('calls', 'compile\\\\n')")
  appendFileSync('calls', 'install ends\\n')
}, 300)
`

function createTree(): string {
  const tree = tempDirectory('ensure-test-')
  mkdirSync(join(tree, 'scripts'))
  mkdirSync(join(tree, 'programs'))
  for (const name of [
    'ensure.mjs',
    '../examples/atlas-kv/scripts/clone-programs.mjs',
    'build/compiler.mjs',
    'build/installed.mjs',
    'build/lock.mjs',
    'build/programs.mjs',
  ]) {
    cpSync(join(scripts, name), join(tree, 'scripts', name))
  }
  writeFileSync(join(tree, 'package-lock.json'), '{}')
  writeFileSync(join(tree, NPM_PATH), NPM)
  // The fake compiler writes nothing, but a build needs the file that takes its id.
  for (const folder of ['src/base', 'dist/base']) mkdirSync(join(tree, folder), { recursive: true })
  writeFileSync(join(tree, 'src/base/process-wide.ts'), '')
  writeFileSync(join(tree, 'dist/base/process-wide.js'), "const BUILD_ID = 'sources'")
  writeFileSync(join(tree, 'scripts/build/commonjs.mjs'), '')
  return tree
}

function ensure(
  tree: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): ChildProcess {
  const env = { ...process.env, ...environment, npm_execpath: join(tree, NPM_PATH) }
  const child = spawn(process.execPath, ['scripts/ensure.mjs', ...args], {
    cwd: tree,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  children.push(child)
  return child
}

async function end(child: ChildProcess): Promise<{ code: number | null; signal: string | null }> {
  const [code, signal] = await once(child, 'exit')
  return { code, signal }
}

const calls = (tree: string) => readFileSync(join(tree, 'calls'), 'utf8').trim().split('\n')

afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL')
})

describe('ensure.mjs', () => {
  it('a build removes the compiled files whose source is gone, and no others', async () => {
    const tree = createTree()
    const kept = [
      'src/a/here.ts',
      'dist/a/here.js',
      'dist/a/here.d.ts.map',
      'dist/commonjs/index.d.ts',
      'dist/.src.tsbuildinfo',
    ]
    const leftOver = ['dist/a/gone.js', 'dist/a/gone.js.map', 'dist/a/gone.d.ts', 'dist/a/gone.d.ts.map']
    for (const file of [...kept, ...leftOver]) {
      mkdirSync(dirname(join(tree, file)), { recursive: true })
      writeFileSync(join(tree, file), '')
    }
    writeFileSync(join(tree, 'dist/commonjs/.tsbuildinfo'), '')
    expect(await end(ensure(tree, ['--build=src']))).toEqual({ code: 0, signal: null })
    expect([...kept, ...leftOver].filter((file) => existsSync(join(tree, file)))).toEqual(kept)
  })

  it("the launcher script ensure.mjs installs dependencies, compiles, runs the given program and exits with the program's exit code", async () => {
    const tree = createTree()
    const child = ensure(tree, ['node', '-e', 'process.exit(Number(process.argv[1]))', '23'])
    expect(await end(child)).toEqual({ code: 23, signal: null })
    expect(calls(tree)).toEqual(['install begins', 'install ends', 'compile'])
    expect(readdirSync(tree).filter((name) => name.startsWith('.ensure-lock'))).toEqual([])
  })

  it('the launcher script ensure.mjs reinstalls dependencies only when package-lock.json changes', async () => {
    const tree = createTree()
    await end(ensure(tree, []))
    await end(ensure(tree, []))
    writeFileSync(join(tree, 'package-lock.json'), '{ "lockfileVersion": 3 }')
    await end(ensure(tree, []))
    expect(calls(tree).filter((call) => call === 'install ends')).toHaveLength(2)
  })

  it('when the launcher script ensure.mjs is run several times concurrently, one run installs dependencies while the other runs wait', async () => {
    const tree = createTree()
    const ends = await Promise.all([1, 2, 3].map(() => end(ensure(tree, ['node', '-e', '0']))))
    expect(ends).toEqual([1, 2, 3].map(() => ({ code: 0, signal: null })))
    expect(calls(tree)).toEqual(['install begins', 'install ends', 'compile', 'compile', 'compile'])
  })

  it('the launcher script ensure.mjs takes over an install lock left by a dead process', async () => {
    const tree = createTree()
    const dead = spawn(process.execPath, ['-e', '0'])
    await once(dead, 'exit')
    mkdirSync(join(tree, '.ensure-lock'))
    writeFileSync(join(tree, '.ensure-lock/pid'), String(dead.pid))
    expect(await end(ensure(tree, ['node', '-e', '0']))).toEqual({ code: 0, signal: null })
  })

  it("the launcher script ensure.mjs exits with npm's exit code if installing dependencies fails, and tries again on the next run", async () => {
    const tree = createTree()
    const failed = await end(ensure(tree, ['node', '-e', '0'], { NPM_FAILS: 'yes' }))
    expect(failed).toEqual({ code: 7, signal: null })
    expect(existsSync(join(tree, '.ensure-lock'))).toBe(false)
    expect(await end(ensure(tree, ['node', '-e', '0']))).toEqual({ code: 0, signal: null })
  })

  it.each(['SIGINT', 'SIGTERM'] as const)(
    'the launcher script ensure.mjs forwards %s to the program it started and waits for that program to exit',
    async (signal) => {
      const tree = createTree()
      const program = `process.on('${signal}', () => { console.log('closing'); process.exit(5) }); console.log('up'); setInterval(() => {}, 1000)`
      const child = ensure(tree, ['node', '-e', program])
      let output = ''
      for await (const chunk of child.stdout ?? []) {
        output += String(chunk)
        if (output === 'up\n') child.kill(signal)
      }
      expect(output).toBe('up\nclosing\n')
      expect(child.exitCode ?? (await end(child)).code).toBe(5)
    },
  )

  it.runIf(has('unixSignals'))(
    'the launcher script ensure.mjs stops the program it started when the parent shell of the npm script is terminated',
    async () => {
      const tree = createTree()
      const program =
        "process.on('SIGTERM', () => { console.log('closing'); process.exit() }); console.log('up'); setInterval(() => {}, 1000)"
      writeFileSync(join(tree, 'program.cjs'), program)
      const env = { ...process.env, npm_execpath: join(tree, NPM_PATH), npm_lifecycle_event: 'start' }
      // The trailing `; true` keeps the shell from exec'ing the program.
      const script = 'node scripts/ensure.mjs node program.cjs; true'
      const shell = spawn('sh', ['-c', script], { cwd: tree, env, stdio: ['ignore', 'pipe', 'inherit'] })
      children.push(shell)
      let output = ''
      for await (const chunk of shell.stdout) {
        output += String(chunk)
        if (output === 'up\n') shell.kill('SIGTERM')
      }
      expect(output).toBe('up\nclosing\n')
    },
  )

  it('the launcher script ensure.mjs terminates with the same signal that killed the program it started', async () => {
    const tree = createTree()
    expect(await end(ensure(tree, ['node', '-e', "process.kill(process.pid, 'SIGKILL')"]))).toEqual({
      code: null,
      signal: 'SIGKILL',
    })
  })

  it('the launcher script ensure.mjs exits with code 127 if the program to run does not exist', async () => {
    const tree = createTree()
    expect(await end(ensure(tree, ['no-such-program']))).toEqual({ code: 127, signal: null })
  })
})

it('ensure.mjs names the Node.js that package.json requires, and installs nothing, on an older release', async () => {
  const { engines } = JSON.parse(readFileSync(join(scripts, '../package.json'), 'utf8'))
  const oldest = Number(engines.node.replace('>=', ''))
  const tree = createTree()
  writeFileSync(
    join(tree, 'older.cjs'),
    `Object.defineProperty(process.versions, 'node', { value: '${oldest - 1}.9.0' })`,
  )
  const child = ensure(tree, [], { NODE_OPTIONS: '--require ./older.cjs' })
  const [printed, { code }] = await Promise.all([text(child.stderr!), end(child)])
  expect(printed).toContain(`needs Node.js ${oldest} or later`)
  expect(code).toBe(1)
  expect(existsSync(join(tree, 'calls'))).toBe(false)
})
