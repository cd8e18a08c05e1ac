// Checks the table of allowed imports between folders: it is acyclic, so each tree can be read bottom-up, and it names
// only folders that exist.
import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { pathsBelow } from '../support/paths.js'
import { findCycle } from './graph.js'

interface Tree {
  readonly root: string
  readonly shared?: readonly string[]
  readonly rules: readonly {
    readonly zone: string
    readonly values: readonly string[]
    readonly types: readonly string[]
  }[]
}

const root = fileURLToPath(new URL('../..', import.meta.url))
const { TREES } = (await import(new URL('../../scripts/lint/import-rules/index.js', import.meta.url).href)) as {
  readonly TREES: readonly Tree[]
}

/** Returns whether an allowed import of `allowed` covers `zone` or a part of it. */
function leadsInto(allowed: string, zone: string): boolean {
  return allowed === zone || zone.startsWith(`${allowed}/`) || allowed.startsWith(`${zone}/`)
}

describe.each(TREES)('allowed imports in $root', ({ root: tree, rules, shared = [] }) => {
  it('the allowed imports between folders form no cycle, including type imports', () => {
    const graph = new Map(
      rules.map(({ zone, values, types }) => {
        const allowed = [...values, ...types]
        const targets = rules.filter(
          (other) => other.zone !== zone && allowed.some((each) => leadsInto(each, other.zone)),
        )
        return [zone, targets.map((target) => target.zone)]
      }),
    )
    expect(findCycle(graph)).toEqual([])
  })

  it('every file and folder named in the lint table of allowed imports between folders exists', () => {
    const files = pathsBelow(join(root, tree))
    const isThere = (zone: string) =>
      files.some((file) => (zone.endsWith('*.ts') ? posix.dirname(file) === posix.dirname(zone) : file === zone))
    const named = rules.flatMap(({ zone, values, types }) => [zone, ...values, ...types])
    expect(named.filter((zone) => !isThere(zone))).toEqual([])
    const sources = shared.map((path) => path.replace(/\/dist\/(.+)\.js$/, '/src/$1.ts'))
    expect(sources.filter((path) => !existsSync(join(root, path)))).toEqual([])
  })
})
