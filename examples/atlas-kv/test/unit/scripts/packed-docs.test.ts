// The packed Atlas KV includes its documentation, with no broken links.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'

const root = fileURLToPath(new URL('../../../../..', import.meta.url))
const source = join(root, 'examples/atlas-kv')

it('the documentation copied into the Atlas KV npm package includes the pages that its README links to, and has no broken links', async () => {
  const stage = tempDirectory('packed-docs-')
  for (const name of ['README.md', 'deploy', 'configs']) {
    await cp(join(source, name), join(stage, name), { recursive: true })
  }
  const module = JSON.stringify(new URL('../../../scripts/packed-docs.mjs', import.meta.url).href)
  const call = `await (await import(${module})).packDocs(${JSON.stringify({ root, source, stage })})`
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', call], { encoding: 'utf8' })
  expect([status, stderr]).toEqual([0, ''])
  const pages = readdirSync(stage, { recursive: true }).map(String)
  const links = pages.flatMap((name) => {
    if (!name.endsWith('.md')) return []
    const text = readFileSync(join(stage, name), 'utf8').replace(/```[^]*?```/g, '')
    return [...text.matchAll(/\]\(([^)\s:#]+)(?:#\S*)?\)/g)].map(([, target = '']) => join(dirname(name), target))
  })
  expect(links).toContain(join('docs', 'settings.md'))
  expect(links).toContain(join('docs', 'how-to', 'secure-a-cluster.md'))
  expect(links).toContain(join('deploy', 'haproxy.cfg'))
  expect(links.filter((link) => !existsSync(join(stage, link)))).toEqual([])
})
