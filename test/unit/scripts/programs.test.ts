// Scripts refer to compiled files by path, which the compiler can't check when a file moves.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const ROOT = new URL('../../../', import.meta.url)
const SCRIPTS = readdirSync(new URL('scripts/', ROOT), { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.mjs'),
)

function textOf(path: string): string {
  return readFileSync(new URL(path, ROOT), 'utf8')
}

it('every dist/*.js path in package.json and in the scripts folder has a matching TypeScript source file', () => {
  const text = ['package.json', ...SCRIPTS.map((name) => `scripts/${name}`)].map(textOf).join('\n')
  const paths = new Set(Array.from(text.matchAll(/(?<=[\s'"/])(?<!ts-node\/)dist\/([\w/-]+)\.js/g), ([, path]) => path))
  expect(paths.size).toBeGreaterThan(0)
  const programs = [
    'benchmarks',
    'examples/property-test',
    'examples/atlas-kv/test/chaos',
    'examples/atlas-kv/test/clients',
    'examples/atlas-kv/test/fuzz',
    'test/fuzz',
    'test/tools',
  ]
  const places = ['src/', ...programs.map((program) => `${program}/src/`)]
  const isMissing = (path: string | undefined): boolean =>
    !places.some((place) => existsSync(new URL(`${place}${path}.ts`, ROOT)))
  expect([...paths].filter(isMissing)).toEqual([])
})
