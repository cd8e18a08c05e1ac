// The bundler plugin that keeps relative URLs valid when their module moves.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const { movedTo } = await import(new URL('../../../scripts/build/bundle-library.mjs', import.meta.url).href)

it('the bundler plugin adjusts new URL(..., import.meta.url) paths for the output directory, but not the same code quoted in a string', async () => {
  const directory = tempDirectory()
  const input = join(directory, 'main.js')
  const advice = "§5: use new URL('./job.js', import.meta.url)"
  writeFileSync(
    input,
    `export const advice = "${advice}"\nexport const url = new URL('./worker.js', import.meta.url)\n`,
  )
  const bundle = await rolldown({ input, plugins: [movedTo(join(directory, 'joined'))] })
  const [{ code }] = (await bundle.generate()).output
  await bundle.close()
  expect(code).toContain(advice)
  expect(code).toContain('new URL("../worker.js", import.meta.url)')
})
