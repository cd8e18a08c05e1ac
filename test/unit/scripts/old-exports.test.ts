// The type check of scripts/compat/old-programs.mjs, on two tiny packages.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const { checkExports } = await import(
  new URL('../../../scripts/compat/old-programs/check-exports.mjs', import.meta.url).href
)

/** Each is an export's name, its change, its old and its new declaration, and the expected cause. */
const BREAKS = [
  ['gone', 'is removed', 'const gone: 1', 'const other: 1', 'no longer exported'],
  ['Store', 'gains a required field', 'interface Store { a: 1 }', 'interface Store { a: 1; b: 1 }', "'b' is missing"],
  ['Result', 'loses a field', 'interface Result { a: 1; b: 1 }', 'interface Result { a: 1 }', "'b' is missing"],
  ['Code', 'gains a variant', 'type Code = 1 | 2', 'type Code = 1 | 2 | 3', 'receives it'],
  ['Db', "narrows a method's argument", 'class Db { get(a: 1 | 2): 1 }', 'class Db { get(a: 1): 1 }', "of 'get'"],
  [
    'Log',
    'narrows its constructor',
    'class Log { constructor(a: 1 | 2) }',
    'class Log { constructor(a: 1) }',
    'constructs it',
  ],
  [
    'open',
    'loses an option',
    'function open(o: { a: 1; b?: 1 }): 1',
    'function open(o: { a: 1 }): 1',
    'open(o).b is removed',
  ],
  ['wait', 'replaces a type of Node.js', 'function wait(a: AbortSignal): 1', 'function wait(a: URL): 1', 'uses it'],
  [
    'Limits',
    'makes a field readonly',
    'interface Limits { a: 1 }',
    'interface Limits { readonly a: 1 }',
    "a's setter is",
  ],
  ['map', 'loses a type parameter', 'function map<T>(): 1', 'function map(): 1', 'map<T> is removed'],
  ['stop', 'loses a parameter', 'function stop(a?: 1): 1', 'function stop(): 1', 'stop(a) is removed'],
  ['Pair', 'swaps its type parameters', 'type Pair<A, B> = [A, B]', 'type Pair<B, A> = [A, B]', 'receives it'],
  [
    'Queue',
    'has a break after an accepted one',
    'interface Queue { q: 1 }',
    'interface Queue { q: 1; b: 1; c: 1 }',
    "'c' is missing",
  ],
] as const

const COMPATIBLE = [
  ['Options', 'gains an optional field', 'interface Options { a: 1 }', 'interface Options { a: 1; b?: 1 }'],
  ['Peer', 'gains a method', 'class Peer { #private; a(): 1 }', 'class Peer { #private; a(): 1; b(): 1 }'],
  ['Lock', 'widens an argument', 'interface Lock { run(a: 1): 1 }', 'interface Lock { run(a: 1 | 2, b?: 1): 1 }'],
  ['use', 'only mentions changed exports', 'function use(a: Peer, b: Store): 1', 'function use(a: Peer, b: Store): 1'],
  ['Stats', 'has only an accepted difference', 'interface Stats { s: 1 }', 'interface Stats { s: 1; b: 1 }'],
] as const

const gainsB = (name: string, from: string) => ({
  name,
  step: 'Add b.',
  edits: [{ file: 'index.d.ts', from, to: `${from}; b: 1` }],
})

describe('checkExports', () => {
  let root: string
  let failures: readonly string[]
  const failuresOf = (name: string) => failures.filter((failure) => failure.startsWith(`${name} of `))

  function writePackage(name: string, declarations: readonly string[], subpaths: readonly string[]): string {
    const folder = join(root, name)
    mkdirSync(join(folder, 'dist'), { recursive: true })
    const exports = Object.fromEntries(subpaths.map((subpath) => [`./${subpath}`, { types: `./dist/${subpath}.d.ts` }]))
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'tiny', type: 'module', exports }))
    writeFileSync(join(folder, 'dist/index.d.ts'), declarations.map((each) => `export declare ${each}`).join('\n'))
    writeFileSync(join(folder, 'dist/extra.d.ts'), 'export declare const extra: 1')
    return folder
  }

  beforeAll(() => {
    root = tempDirectory()
    const cases = [...BREAKS, ...COMPATIBLE]
    const before = cases.map((each) => each[2])
    const after = cases.map((each) => each[3])
    const folders = {
      release: writePackage('release', before, ['index', 'extra']),
      today: writePackage('today', after, ['index']),
    }
    const accepted = [
      gainsB('Stats', 's: 1'),
      gainsB('Queue', 'q: 1'),
      { ...gainsB('Options', 'absent'), step: 'Pray.' },
    ]
    failures = checkExports(folders, { accepted, upgradeSteps: '- Add b.' }).failures
  })

  it.each(BREAKS)('the export %s is reported when it %s', (name, _change, _before, _after, cause) => {
    expect(failuresOf(name).join('\n')).toContain(cause)
  })

  it.each(COMPATIBLE)('the export %s is allowed when it %s', (name, _change, _before, _after) => {
    expect(failuresOf(name)).toEqual([])
  })

  it('the exports of a removed entry point are reported', () => {
    expect(failuresOf('extra')).toEqual(["extra of 'tiny/extra': Its entry point is removed."])
  })

  it('an accepted difference fails if its edit matches nothing, it is stale, or it has no upgrade step', () => {
    expect(failures.filter((failure) => failure.startsWith('The accepted'))).toEqual([
      expect.stringContaining('Options needs exactly one "absent"'),
      expect.stringContaining('Options is stale'),
      expect.stringContaining('Options lacks its upgrade step'),
    ])
  })
})
