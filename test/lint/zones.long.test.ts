// Tests the lint zones. Invalid files are linted with the project's configuration, as if they were in the tree, and the
// matching rule must reject each. Every zone also has a valid file, so that a rule that rejects everything fails the
// test.
import { describe, expect, it } from 'vitest'
import { lintText } from './oxlint.js'

function rulesAgainst(file: string, text: string): string[] {
  return lintText(file, text).map(({ rule, message }) => `${rule}: ${message}`)
}

interface Case {
  readonly what: string
  readonly file: string
  readonly text: string
  /** How the linter's message begins. */
  readonly by: string
}

const IN_CORE: readonly Omit<Case, 'file'>[] = [
  {
    what: 'an import from a higher layer',
    text: "import { RaftError } from '../base/errors.js'",
    by: 'helios/layers: core must not',
  },
  {
    what: 'a type import from a higher layer',
    text: "import type { Clock } from '../interfaces/clock.js'",
    by: 'helios/layers: core',
  },
  {
    what: 'an inline type import from a higher layer',
    text: "export type C = import('../interfaces/clock.js').Clock",
    by: 'helios/layers',
  },
  {
    what: 'a re-export from a higher layer',
    text: "export * from '../codec/crc32.js'",
    by: 'helios/layers: core must not',
  },
  {
    what: 'a bare import',
    text: "import { pack } from 'msgpackr'",
    by: 'helios/layers: core must not import the package',
  },
  { what: "Node's own modules", text: "import { readFileSync } from 'node:fs'", by: 'helios/layers: core must not' },
  { what: 'a dynamic import', text: "export const x: unknown = import('level')", by: 'helios/layers: core must not' },
  {
    what: 'an import() of a computed name',
    text: 'export const x: unknown = import(name)',
    by: 'helios/layers: an import',
  },
  {
    what: 'a forbidden import disguised by a roundabout path',
    text: "import { a } from '../core/../node/calls.js'",
    by: 'helios/layers',
  },
  { what: 'an async function', text: 'export async function f(): Promise<void> {}', by: 'helios/no-async' },
  { what: 'an async arrow', text: 'export const f = async (): Promise<void> => {}', by: 'helios/no-async' },
  {
    what: 'an async method',
    text: 'export class A { async f(): Promise<void> {} }',
    by: 'helios/no-async',
  },
  { what: 'Date.now()', text: 'export const now: number = Date.now()', by: 'no-restricted-globals' },
  { what: 'new Date', text: 'export const now: unknown = new Date()', by: 'no-restricted-globals' },
  { what: 'Math.random()', text: 'export const x: number = Math.random()', by: 'no-restricted-properties' },
  { what: 'Math.random by destructuring', text: 'export const { random } = Math', by: 'no-restricted-properties' },
  { what: 'a Promise', text: 'export const x: unknown = Promise.resolve()', by: 'no-restricted-globals' },
  { what: 'globalThis', text: "export const x: unknown = globalThis['Date']", by: 'no-restricted-globals' },
  { what: 'localeCompare', text: 'export const x: number = a.localeCompare(b)', by: 'helios/no-locale' },
  {
    what: 'a throw outside assert',
    text: "export function f(): void { throw new Error('') }",
    by: 'helios/no-throw',
  },
]

const ELSEWHERE: readonly Case[] = [
  {
    what: 'a store that imports the driver',
    file: 'src/stores/level/bad.ts',
    text: "import { RaftNode } from '../../node/raft-node.js'",
    by: 'helios/layers: stores/level must not import node/raft-node.ts',
  },
  {
    what: 'a store that imports another store',
    file: 'src/stores/memory/bad.ts',
    text: "import { LevelLogStore } from '../level/index.js'",
    by: 'helios/layers: stores/memory must not import stores/level/index.ts',
  },
  {
    what: 'a store that runs code of the core',
    file: 'src/stores/files/bad.ts',
    text: "import { assert } from '../../core/assert.js'",
    by: 'helios/layers: stores/files may import only types from core/assert.ts',
  },
  {
    what: 'a memory store that needs Node',
    file: 'src/stores/memory/bad.ts',
    text: "import { createHash } from 'node:crypto'",
    by: "helios/layers: stores/memory must not import 'node:crypto'",
  },
  {
    what: 'a transport that imports a store',
    file: 'src/transports/tcp/bad.ts',
    text: "import { MemoryLogStore } from '../../stores/memory/index.js'",
    by: 'helios/layers: transports/tcp must not import stores/memory/index.ts',
  },
  {
    what: 'a transport that imports the driver, types too',
    file: 'src/transports/memory/bad.ts',
    text: "import type { RaftNode } from '../../node/raft-node.js'",
    by: 'helios/layers: transports/memory must not import node/raft-node.ts',
  },
  {
    what: 'a driver that imports a transport',
    file: 'src/node/bad.ts',
    text: "import { TcpTransport } from '../transports/tcp/index.js'",
    by: 'helios/layers: node/*.ts must not import transports/tcp/index.ts',
  },
  ...['cluster', 'cluster/budgets', 'cluster/state', 'bullmq', 'abstract-level', 'admin'].flatMap((layer) => {
    const node = `${'../'.repeat(layer.split('/').length)}node`
    const file = `src/${layer}/bad.ts`
    return [
      {
        what: `a hook of the node that ${layer} doesn't take from layer-access.ts`,
        file,
        text: `import { relocationOf } from '${node}/platform/relocation.js'`,
        by: `helios/layers: ${layer} must not import node/platform/relocation.ts`,
      },
      {
        what: `an internal type of the node that ${layer} doesn't take from layer-access.ts`,
        file,
        text: `import type { BatchingSession } from '${node}/sessions/session.js'`,
        by: `helios/layers: ${layer} must not import node/sessions/session.ts`,
      },
    ]
  }),
  {
    what: 'a driver that imports the test tools',
    file: 'src/node/bad.ts',
    text: "import { simulate } from '../testing/index.js'",
    by: 'helios/layers: node/*.ts must not import testing/index.ts',
  },
  {
    what: 'a driver that can run on Node only',
    file: 'src/node/bad.ts',
    text: 'export const x: string = process.platform',
    by: 'no-restricted-globals',
  },
  ...['src/base/errors.ts', 'src/base/values.ts', 'src/index.ts'].flatMap((file) => [
    { what: `a Node.js global in ${file}`, file, text: 'void process.platform', by: 'no-restricted-globals' },
    { what: `async code in ${file}`, file, text: 'void (async () => {})', by: 'helios/no-async' },
  ]),
  {
    what: 'an interface that imports more than types',
    file: 'src/interfaces/bad.ts',
    text: "import { RULES } from '../core/rules.js'",
    by: 'helios/layers: interfaces may import only types',
  },
  {
    what: 'a codec that imports a store',
    file: 'src/codec/bad.ts',
    text: "import { MemoryLogStore } from '../stores/memory/index.js'",
    by: 'helios/layers: codec must not',
  },
  {
    what: 'a main entry that imports LevelDB',
    file: 'src/index.ts',
    text: "export { levelStorage } from './stores/level/index.js'",
    by: 'helios/layers: index.ts must not import stores/level/index.ts',
  },
  {
    what: 'a folder without a layer',
    file: 'src/elsewhere/bad.ts',
    text: "import { a } from './b.js'",
    by: 'helios/layers: elsewhere/bad.ts is in no layer',
  },
  {
    what: 'an example that reaches into src',
    file: 'examples/quickstart/src/bad.ts',
    text: "import { RaftNode } from '../../../src/index.js'",
    by: 'helios/public-only',
  },
  {
    what: 'an integration test that reaches into dist',
    file: 'test/integration/bad.test.ts',
    text: "import { RaftNode } from '../../dist/index.js'",
    by: 'helios/public-only',
  },
  {
    what: 'a test of the library that imports Atlas KV',
    file: 'test/unit/bad.test.ts',
    text: "import { SETTINGS } from '../../examples/atlas-kv/src/config/settings.js'",
    by: 'no-restricted-imports',
  },
  {
    what: 'a default export',
    file: 'src/node/bad.ts',
    text: 'const x = 1\nexport default x',
    by: 'helios/no-default-export',
  },
  {
    what: 'a type imported as a value',
    file: 'src/node/bad.ts',
    text: "import { Clock } from '../interfaces/clock.js'\nexport const c: Clock | null = null",
    by: 'typescript/consistent-type-imports',
  },
  {
    what: 'an any',
    file: 'src/node/bad.ts',
    text: 'export const x: any = 1',
    by: 'typescript/no-explicit-any',
  },
  {
    what: 'a non-null assertion',
    file: 'src/node/bad.ts',
    text: 'export const x: number = [1][0]!',
    by: 'typescript/no-non-null-assertion',
  },
  {
    what: 'a ts-ignore comment',
    file: 'src/node/bad.ts',
    text: "// @ts-ignore\nexport const x: number = ''",
    by: 'typescript/ban-ts-comment',
  },
  {
    what: 'instanceof of a built-in type, in a store',
    file: 'src/stores/level/bad.ts',
    text: 'export const is = (value: unknown): boolean => value instanceof Error',
    by: 'helios/no-builtin-instanceof',
  },
  {
    what: 'instanceof of a built-in type, in a codec',
    file: 'src/codec/bad.ts',
    text: 'export const is = (value: unknown): boolean => value instanceof Uint8Array',
    by: 'helios/no-builtin-instanceof',
  },
  {
    what: 'a race of promises, which can keep its results alive',
    file: 'src/node/bad.ts',
    text: 'export const first: Promise<unknown> = Promise.race([])',
    by: "no-restricted-properties: 'Promise.race'",
  },
  {
    what: 'AbortSignal.any, which leaks on a long-lived signal',
    file: 'src/stores/level/bad.ts',
    text: 'export const signal: AbortSignal = AbortSignal.any([])',
    by: "no-restricted-properties: 'AbortSignal.any'",
  },
  { what: 'a file of 501 lines', file: 'src/node/bad.ts', text: 'export {}\n'.repeat(501), by: 'max-lines: ' },
  {
    what: 'a function of 61 lines',
    file: 'src/node/bad.ts',
    text: `export function f(): void {\n${'  void 0\n'.repeat(59)}}`,
    by: 'max-lines-per-function: ',
  },
]

const VALID: Readonly<Record<string, string>> = {
  'src/core/good.ts': "import { assert } from './assert.js'\nassert(Math.max(1, 2) === 2, 'two is more')\n",
  'src/interfaces/good.ts': "import type { NodeId } from '../core/types.js'\nexport type Names = readonly NodeId[]\n",
  'src/codec/good.ts':
    "import { crc32 } from 'node:zlib'\nimport { RaftError } from '../base/errors.js'\nvoid [crc32, RaftError]\n",
  'src/node/good.ts':
    "import { RaftCore } from '../core/index.js'\nexport const wait = async (): Promise<void> => void RaftCore\n",
  'src/stores/level/good.ts': "import { FileSnapshotStore } from '../files/index.js'\nvoid FileSnapshotStore\n",
  'src/transports/tcp/good.ts':
    "import { createServer } from 'node:net'\nimport type { Message } from '../../core/messages.js'\nexport type M = Message\nvoid createServer\n",
  'src/testing/good.ts':
    "import { RaftNode } from '../index.js'\nimport { RULES } from '../core/rules.js'\nvoid [RaftNode, RULES]\n",
  'examples/quickstart/src/good.ts': "import { RaftNode } from 'helios-raft'\nvoid RaftNode\n",
  'src/base/values.ts': 'export const is = (value: unknown): boolean => value instanceof Error\n',
  'src/node/long.ts': `export function f(): void {\n${'  void 0\n'.repeat(58)}}\n`,
  'src/node/commented.ts': `export function f(): void {\n${'  // A reason.\n'.repeat(501)}}\n`,
}

describe('the lint zones', () => {
  it.each(IN_CORE)('the linter rejects $what in the core', ({ text, by }) => {
    const said = rulesAgainst('src/core/bad.ts', `${text}\n`)
    expect(
      said.filter((line) => line.startsWith(by)),
      said.join('\n'),
    ).not.toEqual([])
  })

  it.each(ELSEWHERE)('the linter rejects $what', ({ file, text, by }) => {
    const said = rulesAgainst(file, `${text}\n`)
    expect(
      said.filter((line) => line.startsWith(by)),
      said.join('\n'),
    ).not.toEqual([])
  })

  it.each(Object.entries(VALID))('the linter accepts %s', (file, text) => {
    expect(rulesAgainst(file, text)).toEqual([])
  })
})
