// The limits that follow from V8's heap limit, and that the library leaves V8 alone.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { heapAllowanceBytes } from '../../../src/base/heap-limit.js'
import { stubHeapLimit } from '../../support/heap-limit.js'

vi.mock('node:v8', { spy: true })

const MIB = 1024 * 1024
const ROOT = join(import.meta.dirname, '../../..')

it.each([
  [76, 16],
  [146, 17],
  [336, 112],
  [4_192, 2_040],
])('a heap limit of %i MiB allows lock waiters and a feed %i MiB', (limitMib, allowanceMib) => {
  stubHeapLimit(limitMib)
  expect(heapAllowanceBytes()).toBe(allowanceMib * MIB)
})

it('on Bun, which has no real heap limit, the allowance is unlimited', () => {
  Object.assign(process.versions, { bun: '1.5.0' })
  onTestFinished(() => void Reflect.deleteProperty(process.versions, 'bun'))
  expect(heapAllowanceBytes()).toBe(Number.POSITIVE_INFINITY)
})

it('no source file of the library or of Atlas KV sets a V8 flag or forces a garbage collection', () => {
  const files = globSync(['src/**/*.ts', 'examples/atlas-kv/src/**/*.ts'], { cwd: ROOT })
  expect(files).toContain(join('src', 'base', 'heap-limit.ts'))
  // `queryObjects`, `measureMemory` and a heap snapshot collect garbage too.
  const forbidden = /setFlagsFromString|\bgc(?:\?\.)?\(|queryObjects|measureMemory|HeapSnapshot/
  expect(files.filter((file) => forbidden.test(readFileSync(join(ROOT, file), 'utf8')))).toEqual([])
})
