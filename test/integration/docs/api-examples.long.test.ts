// The examples in the API reference run unmodified and print the output shown in their comments.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { recordRun } from '../../unit/docs/check-report.js'
import { cleanUp, root, run, samplesOf } from './samples.js'

const FOLDER = 'docs/reference/api'
const NODE_PAGE = `${FOLDER}/raft-node.md`
/** The import that the page tells readers to put before each example. */
const IMPORT = /^import .* from '\.\/cluster\.mjs'$/m.exec(readFileSync(join(root, NODE_PAGE), 'utf8'))?.[0] ?? ''
const examples = readdirSync(join(root, FOLDER)).flatMap((page) => examplesOf(page))

afterEach(cleanUp)

describe('API reference examples', () => {
  it('the API reference has examples', () => {
    expect(examples).not.toEqual([])
    // Every example starts with this import.
    recordRun(NODE_PAGE, `${IMPORT}\n`)
  })

  it.each(examples)('$name', async ({ page, code }) => {
    const directory = samplesOf(NODE_PAGE)
    writeFileSync(join(directory, 'example.mjs'), `${IMPORT}\n${code}\nprocess.exit()`)
    const due = [...code.matchAll(/^ *console\.log\(.*\) \/\/ (.+)$/gm)].map(([, printed]) => `${printed}\n`)
    const { code: exitCode, printed } = await run(directory, ['example.mjs'])
    expect([exitCode, printed.replace(/^.* \[WARN\] .*\n/gm, '')]).toEqual([0, due.join('')])
    recordRun(page, code)
  })
})

function examplesOf(page: string): readonly { readonly name: string; readonly page: string; readonly code: string }[] {
  const blocks = readFileSync(join(root, FOLDER, page), 'utf8').matchAll(/^### (.+)$|```js\n([^]*?)```/gm)
  let heading = ''
  return [...blocks].flatMap(([, title, code]) => {
    heading = title ?? heading
    // The blocks above the first heading are the cluster setup and the import, not examples.
    return code === undefined || heading === '' ? [] : [{ name: `${page}: ${heading}`, page: join(FOLDER, page), code }]
  })
}
