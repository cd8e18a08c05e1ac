// Tests the check in `npm run bullmq` that detects changes to BullMQ's Lua scripts.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const { changedScripts } = await import(new URL('../../../scripts/compat/bullmq-scripts.mjs', import.meta.url).href)
const REVIEWED = { release: '6.9.0', scripts: { 'gone.lua': '0', 'includes/limit.lua': '0' } }

function releaseOf(version: string): string {
  const folder = tempDirectory()
  mkdirSync(join(folder, 'dist/esm/commands/includes'), { recursive: true })
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ version }))
  for (const name of ['added.lua', 'includes/limit.lua']) writeFileSync(join(folder, 'dist/esm/commands', name), '')
  return folder
}

it('the installed BullMQ has the reviewed Lua scripts', () => {
  expect(changedScripts(fileURLToPath(new URL('../../../node_modules/bullmq', import.meta.url)))).toBeNull()
})

it('changedScripts lists the changed Lua scripts and the next step for a newer BullMQ release, and ignores an older release', () => {
  expect(changedScripts(releaseOf('6.10.0'), REVIEWED)).toMatch(
    /gone.lua \(removed\), includes\/limit.lua \(changed\), added.lua \(new\).*--reviewed 6.10.0/,
  )
  expect(changedScripts(releaseOf('6.2.0'), REVIEWED)).toBeNull()
})
