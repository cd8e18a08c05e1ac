// Runs every golden script in this folder and compares the output. `UPDATE_SCRIPTS=1` rewrites the scripts instead.
// Review the diff before committing it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { runScript } from '../support/script.js'

const UPDATE_COMMAND = 'UPDATE_SCRIPTS=1 npx vitest run test/scenarios/scripts.test.ts'
const folder = new URL('.', import.meta.url)
const scripts = readdirSync(folder).filter((name) => name.endsWith('.txt') && name !== 'scenario-names.txt')

describe('golden scripts', () => {
  for (const name of scripts) {
    const file = new URL(name, folder)
    const script = readFileSync(file, 'utf8')
    const [title = name] = script.split('\n')

    it(`${name}: ${title.replace(/^# /, '')}`, () => {
      const now = runScript(script)
      if (process.env['UPDATE_SCRIPTS'] === '1') writeFileSync(file, now)
      else expect(now, `if the change is intended, run ${UPDATE_COMMAND}`).toBe(script)
    })
  }

  it('the golden-file scenario scripts exist, each starts with a title, and none has a safety violation or error in its expected output', () => {
    expect(scripts.length).toBeGreaterThan(10)
    for (const name of scripts) {
      const script = readFileSync(new URL(name, folder), 'utf8')
      expect(script.startsWith('# '), name).toBe(true)
      expect(script, name).not.toMatch(/Violation|Error/)
    }
  })
})
