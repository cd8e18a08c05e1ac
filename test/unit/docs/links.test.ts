// Checks the documentation against the files and code that it refers to: every relative link resolves, and every error
// code, option, event, status field and fault has a row in the reference. Reads sources as text, because types don't
// exist at run time.
import { readdirSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { expectNoFaults } from './check-report.js'
import { locationOf, namesIn, pages, tablesOf, userPages } from './pages.js'
import { filesIn, read, unionOf } from './references.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const checker = (await import(new URL('../../../scripts/docs/links.mjs', import.meta.url).href)) as {
  linksIn(text: string): readonly string[]
  isAlive(root: string, where: { page: string; link: string }): boolean
}
const linksOf = (page: string) => checker.linksIn(read(page))
const isAlive = (page: string, link: string) => checker.isAlive(root, { page, link })

describe('documentation links', () => {
  it.each(pages)('%s has no broken relative link', (page) => {
    const links = linksOf(page)
    const dead = links.filter((link) => !isAlive(page, link))
    const faults = dead.map((link) => `${locationOf(page, `](${link})`)} leads nowhere: ${link}`)
    expectNoFaults('links resolve', links.length, faults)
  })

  it('the link checker extracts links, and detects a missing page or heading', () => {
    const text =
      '[a](a.md#b) ![c](c.svg) <img src="d.webp"> <source srcset="e.webp"> [f](https://f)\n[g]: g.md\n```\n[h](h.md)\n```'
    expect(checker.linksIn(text)).toEqual(['a.md#b', 'c.svg', 'd.webp', 'e.webp', 'g.md'])
    expect(isAlive('README.md', 'docs/reference/api/raft-node.md#propose')).toBe(true)
    expect(isAlive('README.md', 'docs/reference/options.md#no-such-heading')).toBe(false)
    expect(isAlive('README.md', 'docs/reference/no-such-page.md')).toBe(false)
  })

  it('every page and heading that a comment or message in src names exists', () => {
    const mentions = filesIn('src', /\.ts$/).flatMap((file) =>
      [...read(file).matchAll(/[\w/-]*\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g)].map(([link]) => ({ file, link })),
    )
    const faults = mentions
      .filter(({ link }) => !isAlive('README.md', link))
      .map(({ file, link }) => `${locationOf(file, link)} leads nowhere: ${link}`)
    expect(mentions).not.toEqual([])
    expectNoFaults('links resolve', mentions.length, faults)
  })

  it("every file and heading that a page names in a clone's test, scripts or benchmarks folder exists", () => {
    // The pages of Atlas KV name paths in its own folder.
    const due = [...userPages.filter((page) => !page.includes('atlas-kv')), ...filesIn('src', /\.md$/)]
    const mentions = due.flatMap((page) => {
      const found = read(page).matchAll(/`((?:test|scripts|benchmarks)\/[\w/.-]+\.(?:md|txt|ts|m?js)(?:#[\w-]+)?)`/g)
      return Array.from(found, ([, link = '']) => ({ page, link }))
    })
    const faults = mentions
      .filter(({ link }) => !isAlive('README.md', link))
      .map(({ page, link }) => `${locationOf(page, link)} leads nowhere: ${link}`)
    expect(mentions).not.toEqual([])
    expectNoFaults('links resolve', mentions.length, faults)
  })

  it('every page under docs is linked from another page', () => {
    const targets = new Set(pages.flatMap((page) => linksOf(page).map((link) => pathOf(page, link))))
    expect(pages.filter((page) => page.includes('docs/') && !targets.has(join(root, page)))).toEqual([])
  })

  it('docs/README.md links to every page under docs, or to the README of its folder', () => {
    const targets = new Set(linksOf('docs/README.md').map((link) => pathOf('docs/README.md', link)))
    const isReached = (page: string) =>
      [page, join(dirname(page), 'README.md')].some((place) => targets.has(join(root, place)))
    const due = pages.filter((page) => page.startsWith('docs/') && page !== 'docs/README.md')
    expect(due.filter((page) => !isReached(page))).toEqual([])
  })
})

it.each([
  ['src/node/README.md', 'src/node'],
  ['src/cluster/README.md', 'src/cluster'],
  ['src/testing/README.md', 'src/testing'],
  ['test/tools/README.md', 'test/tools/src'],
])('the overview page %s has a table row for each subfolder of %s', (page, tree) => {
  const folders = readdirSync(join(root, tree), { withFileTypes: true }).filter((each) => each.isDirectory())
  const missing = folders.filter(({ name }) => !rowsOf(page).includes(name))
  expect(missing.map(({ name }) => name)).toEqual([])
  expect(folders).not.toEqual([])
})

describe('reference pages', () => {
  it('errors.md has a row for each RaftErrorCode, and no others', () => {
    const codes = unionOf('base/errors.ts', 'type RaftErrorCode =')
    const rows = rowsOf('docs/reference/errors.md').filter((name) => name.startsWith('RAFT_'))
    expect([...new Set(rows)].sort()).toEqual([...codes].sort())
  })

  it.each([
    ['options.md', 'src/node/options/options.ts', 'NodeOptions'],
    ['options.md', 'src/node/options/settings.ts', 'SettingChanges'],
    ['options.md', 'src/node/options/limits.ts', 'Limits'],
    ['options.md', 'src/node/options/call-options.ts', 'CallOptions'],
    ['options.md', 'src/node/options/call-options.ts', 'ReadOptions'],
    ['options.md', 'src/transports/tcp/options.ts', 'TcpTransportOptions'],
    ['options.md', 'src/transports/tcp/security/credential-options.ts', 'TcpCredentials'],
    ['options.md', 'src/transports/tcp/security/credential-options.ts', 'TcpTlsOptions'],
    ['options.md', 'src/transports/memory/links.ts', 'MemoryNetworkOptions'],
    ['events-and-status.md', 'src/node/reporting/node-events.ts', 'RaftNodeEvents'],
  ])('the reference page %s has a row for each field of the type declared in %s as %s', (page, file, name) => {
    const rows = rowsOf(`docs/reference/${page}`)
    expect(fieldsOf(file, name).filter((field) => !rows.includes(field))).toEqual([])
  })

  it('the two pages of checks together have one row for each simulator check, and no others', () => {
    const checks = unionOf('testing/checkers/checks.ts', 'type Check =')
    const rows = ['test/tools/simulator-checks.md', 'test/tools/checks.md'].flatMap(rowsOf)
    expect(rows.sort()).toEqual(checks.toSorted())
  })

  it('the guide to testing a state machine has a row for each fault', () => {
    const source = read('src/testing/cluster/fault-plan.ts')
    const union = source.slice(source.indexOf('export type FaultKind'), source.indexOf('export type Fault ='))
    const types = [...union.matchAll(/readonly type: ([^\n;]+);/g), ...union.matchAll(/readonly type: ('\w+')\n/g)]
    const faults = types.flatMap(([, text]) => [...(text ?? '').matchAll(/'(\w+)'/g)].map(([, fault]) => fault ?? ''))
    expect(faults).toContain('link')
    const rows = rowsOf('docs/how-to/test-your-state-machine.md')
    expect(faults.filter((fault) => !rows.includes(fault))).toEqual([])
  })
})

function pathOf(page: string, link: string): string {
  const [path = ''] = link.split('#')
  return path === '' ? join(root, page) : resolve(root, dirname(page), path)
}

/** Returns the backticked names in the first cell of each table row. */
function rowsOf(page: string): readonly string[] {
  return tablesOf(page)
    .flat()
    .flatMap(([cell = '']) => (cell.startsWith('`') ? namesIn(cell) : []))
}

/** Returns the fields that an interface declares directly, without inherited ones. */
function fieldsOf(file: string, name: string): readonly string[] {
  const source = read(file)
  const start = new RegExp(`^export (?:interface|type) ${name}\\b[^]*?\\{$`, 'm').exec(source)
  if (start === null) throw new Error(`${file} has no interface or type ${name}`)
  const body = source.slice(start.index + start[0].length)
  const own = body.slice(0, body.indexOf('\n}'))
  const fields = [...own.matchAll(/^ {2}(?:readonly )?(\w+)\??:/gm)].map(([, field]) => field ?? '')
  expect(fields).not.toEqual([])
  return fields
}
