// The README's first sample runs. test/package compiles it and runs it outside the repository, and `npm run takeover`
// covers app.mjs.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { read } from '../../unit/docs/references.js'
import { toJavaScript } from './find-state-machines.js'
import { cleanUp, run, samplesOf } from './samples.js'

afterEach(cleanUp)

it("the README's first sample replicates a counter on three nodes", async () => {
  const [, sample = ''] = /```ts\n([^]*?)```/.exec(read('README.md')) ?? []
  const directory = samplesOf('README.md')
  writeFileSync(join(directory, 'counter.mjs'), toJavaScript(sample))
  expect(await run(directory, ['counter.mjs'])).toEqual({ code: 0, printed: '2\n4\n6\n' })
})
