// The README's samples that need one process. test/package compiles and runs the first one outside the repository.
import { afterEach, expect, it } from 'vitest'
import { read } from '../../unit/docs/references.js'
import { cleanUp, run } from './samples.js'
import { typedSamplesIn } from './typed-samples.js'

afterEach(cleanUp)

const page = read('README.md')

it("the README's first sample replicates a counter on three nodes", async () => {
  expect(await run(typedSamplesIn(page), ['memory.mjs'])).toEqual({ code: 0, printed: '2\n4\n6\n' })
})

// `npx` fetches a missing program from the registry, where an unrelated package may have its name.
it.each(['README.md', 'examples/README.md'])('the npx commands of %s can download no package', (path) => {
  expect(read(path).match(/\bnpx (?!--no )\S+/g)).toBeNull()
})
