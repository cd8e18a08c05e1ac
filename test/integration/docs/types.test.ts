// Code that readers copy into a strict TypeScript project compiles against the built package. One compiler run covers
// all of it.
// @module-tag slow
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { cleanUp, root, run } from './samples.js'

afterEach(cleanUp)

/** Includes the DOM types, like any project that doesn't set `lib`. */
const compilerOptions = {
  target: 'es2023',
  module: 'nodenext',
  strict: true,
  types: ['node'],
  noEmit: true,
  skipLibCheck: true,
  allowImportingTsExtensions: true,
}

/** Type tests for the guide's wrapper, and for its advice on `beforePropose`. */
const TYPED_COMMANDS = `import { createStateMachine, memoryStorage, MemoryNetwork, RaftNode } from 'helios-raft'
import { expectTypeOf } from 'vitest'
import { send, stock } from './typed-stock.mts'

const node = new RaftNode({ id: 'a', stateMachine: stock, transport: new MemoryNetwork().transport('a'), ...memoryStorage() })
expectTypeOf(await send(node, { type: 'add', count: 1 })).toEqualTypeOf<number>()
expectTypeOf(await send(node, { type: 'take', count: 1 })).toEqualTypeOf<'taken' | 'sold out'>()
// @ts-expect-error: there is no such command
await send(node, { type: 'tkae', count: 1 })
// @ts-expect-error: the count is missing
await send(node, { type: 'add' })

const initialState = { count: 0 }
createStateMachine({ initialState, apply: (state, by: number) => state.count + by, beforePropose: (by) => by })
createStateMachine({ initialState, beforePropose: (by: number) => by, apply: (state, by: number) => state.count + by })
// @ts-expect-error: the command is inferred as unknown
createStateMachine({ initialState, beforePropose: (by) => by, apply: (state, by: number) => state.count + by })
`

/**
 * Returns the `code` group of each match of `pattern` in the pages and programs of these folders, with a file name that identifies
 * its page and line.
 */
function partsOf(folders: readonly string[], pattern: RegExp): (readonly [name: string, code: string])[] {
  return folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).flatMap((page) => {
      const text = /\.(md|mjs)$/.test(page) ? readFileSync(join(root, folder, page), 'utf8') : ''
      return [...text.matchAll(pattern)].map(({ index, groups }) => {
        const line = text.slice(0, index).split('\n').length
        const code = groups?.['code'] ?? ''
        // A sample that names its file keeps that name, because other samples import it.
        const [, name] = /^\/\/ (\S+\.mts)\n/.exec(code) ?? []
        return [name ?? `${page.replaceAll(/\W/g, '-')}-${line}.ts`, code] as const
      })
    }),
  )
}

/**
 * Wraps the body of a JavaScript `restore` method, with the parameter type from `StateMachine`. Variables from its
 * outer scope are declared loosely.
 */
function typedRestore(body: string): string {
  return `import { text } from 'node:stream/consumers'
declare let count: number, machine: any, json: (chunks: AsyncIterable<Uint8Array>) => Promise<any>, DueQueue: new (dueOf: (item: any) => number) => unknown
export async function restore(this: any, chunks: AsyncIterable<Uint8Array>): Promise<void> {\n${body}}\n`
}

it('the TypeScript samples in the guides, the `restore` methods shown in the docs, and the type tests all compile', async () => {
  // Skip code blocks that quote a source file, because that file is compiled in its own project.
  const samples = partsOf(['docs/how-to'], /(?<!<!-- quote: .+\n)^```ts\n(?<code>[^]*?)^```/gm)
  const restores = partsOf(
    ['docs', 'examples/guides'],
    /^(?<indent> +)async restore\(chunks\) \{\n(?<code>[^]*?)^\k<indent>\}/gm,
  )
  expect(samples.length).toBeGreaterThan(0)
  expect(restores.length).toBeGreaterThan(0)

  // Inside the package, so that importing its name resolves to the built package.
  const directory = tempDirectory('docs-', { parent: join(root, 'data') })
  for (const [name, code] of samples) writeFileSync(join(directory, name), code)
  for (const [name, body] of restores) writeFileSync(join(directory, name), typedRestore(body))
  for (const name of ['map-values.ts', 'snapshot-types.ts']) {
    cpSync(join(root, 'test/package/fixture/src', name), join(directory, name))
  }
  writeFileSync(join(directory, 'typed-commands.mts'), TYPED_COMMANDS)
  writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  const compiler = join(root, 'node_modules/typescript-native/bin/tsc')
  expect(await run(directory, [compiler])).toEqual({ code: 0, printed: '' })
})
