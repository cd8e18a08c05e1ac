// The docs are installed with the package, but this repository's npm scripts and example programs are not. Outside a
// clone, `npx` would fetch an unrelated package of the program's name.
import { existsSync, readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { expectNoFaults } from './check-report.js'
import { locationOf, sectionsOf, userPages } from './pages.js'
import { read } from './references.js'

const ROOT = new URL('../../../', import.meta.url)
const CLONE = /\b(?:in|needs?|and) a\s+clone\b/i
const ATLAS_PACKAGE = /\ba clone or \[?Atlas KV's package|\bthese commands in a clone/
const SCRIPT = /\bnpm (?:run [\w:-]+|start\b|test\b)|\bnpx vitest run\b/

it("a section that shows one of the repository's npm scripts, or its page's introduction, states that it needs a clone", () => {
  const uses = userPages.flatMap((page) => {
    const sections = sectionsOf(page)
    return sections.flatMap((section) => {
      const [command] = SCRIPT.exec(section) ?? []
      return command === undefined ? [] : [{ page, command, context: `${sections[0]}${section}` }]
    })
  })
  const faults = uses
    .filter(({ context }) => !CLONE.test(context))
    .map(({ page, command }) => `${locationOf(page, command)}: write that ${command} runs in a clone`)
  expect(uses.length).toBeGreaterThan(10)
  expectNoFaults('commands exist', uses.length, faults)
})

it("a page that starts an example's program with npx states where the program comes from, at the latest in that section", () => {
  const manifests = readdirSync(new URL('examples', ROOT))
    .map((name) => `examples/${name}/package.json`)
    .filter((file) => existsSync(new URL(file, ROOT)))
    .map((file) => JSON.parse(read(file)) as { name: string; bin?: Record<string, string> })
  const programs = manifests.flatMap(({ name, bin = {} }) =>
    Object.keys(bin).map((program) => ({
      command: `npx ${program}`,
      notice: name === 'atlas-kv' ? ATLAS_PACKAGE : CLONE,
    })),
  )
  const uses = userPages.flatMap((page) => {
    const sections = sectionsOf(page).map((section) => section.replaceAll('npx --no -- ', 'npx '))
    return programs.flatMap(({ command, notice }) => {
      const first = sections.findIndex((section) => section.includes(command))
      return first === -1 ? [] : [{ page, command, notice, context: sections.slice(0, first + 1).join('') }]
    })
  })
  const faults = uses
    .filter(({ context, notice }) => !notice.test(context))
    .map(
      ({ page, command, notice }) => `${locationOf(page, command)}: ${command} lacks a notice that matches ${notice}`,
    )
  expect(uses.map(({ command }) => command)).toContain('npx raft-example')
  expectNoFaults('commands exist', uses.length, faults)
})

it("the README's npx commands can download no package but tsx, which it tells the reader to install", () => {
  const commands = read('README.md').match(/\bnpx \S+/g)
  expect(new Set(commands)).toEqual(new Set(['npx tsx', 'npx --no']))
})
