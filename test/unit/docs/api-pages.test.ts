// Checks the contents of the API reference. `npm run lint` checks that it is up to date.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const FOLDER = join(root, 'docs/reference/api')
const { pagesOf } = (await import(new URL('../../../scripts/docs/api-pages/all-pages.mjs', import.meta.url).href)) as {
  pagesOf(root: string): ReadonlyMap<string, string>
}

it('every export in the API reference has a description', () => {
  const names = readdirSync(FOLDER).filter((name) => name !== 'README.md')
  const silent = names.flatMap((name) => {
    const sections = readFileSync(join(FOLDER, name), 'utf8').split(/^### /m).slice(1)
    return sections.filter((section) => !hasText(section)).map((section) => `${name}: ${section.split('\n')[0]}`)
  })
  expect(silent).toEqual([])
})

it('the API reference cites no hazard number, because the list of hazards is not in the package', () => {
  const text = readdirSync(FOLDER).map((name) => readFileSync(join(FOLDER, name), 'utf8'))
  expect(text.join('').match(/^.*\bH\d+\b.*$/gm)).toBeNull()
})

/** Returns whether the section has any prose besides the declaration. */
function hasText(section: string): boolean {
  const [, ...lines] = section.replace(/^```[^]*?^```$/gm, '').split('\n')
  return lines.some((line) => line !== '' && !/^(?:\||- |#|\[Errors\]|More: |As in )/.test(line))
}

it('the API index lists only names that exist at run time, and only those names have a constructor', {
  tags: 'slow',
}, async () => {
  const pages = pagesOf(root)
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const rows = [...pages.get('README.md')!.matchAll(/^\| \[`helios-raft(.*?)`\].* \| (.*) \|$/gm)]
  expect(rows.length).toBe(pages.size - 2)
  const values: string[] = []
  for (const [, subpath, links] of rows) {
    const file = join(root, exports[`.${subpath}`].types.replace(/\.d\.ts$/, '.js'))
    const names = Object.keys(await import(pathToFileURL(file).href))
    const listed = [...links!.matchAll(/`(\w+)`/g)].map(([, name]) => name!)
    expect(listed.filter((name) => !names.includes(name))).toEqual([])
    values.push(...listed)
  }
  const constructed = [...[...pages.values()].join('').matchAll(/^```ts\nnew (\w+)/gm)].map(([, name]) => name!)
  expect(constructed).toContain('RaftNode')
  expect(constructed.filter((name) => !values.includes(name))).toEqual([])
})
