// Module hooks that let Node.js run the TypeScript in src and test without a build. They resolve `./log.js` to `log.ts`, the
// package's entry points and `dist` to `src`, and `vitest` to a substitute whose tests can be run repeatedly.
import { existsSync, readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { basename, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { withSwitch } from './mutants.mjs'

const standIn = new URL('./vitest.mjs', import.meta.url).href

/** Registers the hooks. `folder` is Stryker's copy of the repository, which contains the mutants. */
export function loadSourcesOf(folder) {
  const { name, exports } = JSON.parse(readFileSync(resolve(folder, 'package.json'), 'utf8'))
  const published = new Map(
    Object.entries(exports)
      .filter(([, target]) => target.default !== undefined)
      .map(([path, target]) => [name + path.slice(1), sourceOf(pathToFileURL(resolve(folder, target.default)).href)]),
  )
  registerHooks({
    resolve(specifier, context, next) {
      if (specifier === 'vitest') return { url: standIn, shortCircuit: true }
      const url = published.get(specifier) ?? sibling(specifier, context.parentURL)
      return url === undefined ? next(specifier, context) : { url, shortCircuit: true }
    },
    load(url, context, next) {
      const loaded = next(url, context)
      if (!url.endsWith('.ts')) return loaded
      return { ...loaded, source: withSwitch(String(loaded.source), basename(url, '.ts')) }
    },
  })
}

const sourceOf = (compiled) => compiled.replace('/dist/', '/src/').replace(/\.js$/, '.ts')

function sibling(specifier, parent) {
  if (!specifier.startsWith('.') || !specifier.endsWith('.js') || parent === undefined) return undefined
  const source = new URL(sourceOf(specifier), parent)
  return existsSync(source) ? source.href : undefined
}
