// Runs every script in `scripts/`. Each is a simulator run that once failed, with a seeded bug or before a fix,
// minimized by `npm run sim -- --shrink`. The unmodified library must pass them all, and a script that names a
// seeded bug must still fail with it.
import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { runPlan } from '../tools/src/sim/script-commands.js'
import { parseScript } from '../tools/src/plan/script.js'

const folder = new URL('scripts/', import.meta.url)
const names = readdirSync(folder).filter((name) => name.endsWith('.txt'))

describe('simulator scripts', () => {
  it.each(names)(
    "the simulator's regression script %s runs without an invariant violation, and fails with its seeded bug if it names one",
    { tags: 'slow' },
    async (name) => {
      const text = readFileSync(new URL(name, folder), 'utf8')
      expect(text.startsWith('# '), 'it begins with what it is about').toBe(true)
      const plan = parseScript(text)
      const { violation, events } = await runPlan(plan, undefined)
      expect(violation).toBeNull()
      expect(events).toBeGreaterThan(0)
      const { bug = null, check } = plan.found ?? {}
      if (bug !== null) expect(await runPlan(plan, bug)).toMatchObject({ check })
    },
  )

  it('the folder of simulator regression scripts is not empty', () => {
    expect(names.length).toBeGreaterThan(0)
  })
})
