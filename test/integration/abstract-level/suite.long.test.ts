// abstract-level's own test suite on ReplicatedLevel. It is written for tape, so it runs in a process of its own.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('./suite.mjs', import.meta.url))

describe("abstract-level's test suite", () => {
  it.each([
    { nodes: 1, consistency: 'linearizable', assertions: 4_702 },
    { nodes: 3, consistency: 'linearizable', assertions: 4_702 },
    { nodes: 1, consistency: 'local', assertions: 5_162 },
  ])(
    "ReplicatedLevel passes all $assertions assertions of abstract-level's test suite on $nodes node(s) with $consistency reads",
    { timeout: 300_000 },
    async (run) => {
      const words = [PROGRAM, tempDirectory(), run.consistency, ...(await freeAddresses(run.nodes))]
      const { error, stdout } = await new Promise<{ error: unknown; stdout: string }>((resolve) => {
        execFile(process.execPath, words, { timeout: 280_000 }, (error, stdout) => resolve({ error, stdout }))
      })
      const lines = stdout.split('\n')
      expect(lines.filter((line) => line.startsWith('not ok'))).toEqual([])
      expect(error).toBeNull()
      expect(lines).toEqual(expect.arrayContaining([`# pass  ${run.assertions}`, '# digests 1', '# open views 0']))
    },
  )
})
