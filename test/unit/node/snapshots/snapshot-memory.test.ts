// Tests that a node releases the chunks of a snapshot while it is still writing the snapshot (H61). The long test of
// the same name checks this with real files and sockets.
// @module-tag slow
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const PROGRAM = fileURLToPath(new URL('./live-chunks.mjs', import.meta.url))

// Hazard: H61
it('a node that writes a snapshot keeps only its first and its latest chunk alive', () => {
  // With V8's optimizing compilers, one further chunk occasionally survives, depending on what the process ran before.
  const flags = ['--expose-gc', '--no-opt', '--no-maglev']
  const live = JSON.parse(execFileSync(process.execPath, [...flags, PROGRAM], { encoding: 'utf8' })) as number[]
  expect(live.filter((at) => at !== 0 && at !== 99)).toEqual([])
})
