// Runs the manual's app.mjs from the packed package: `npm run takeover`.
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { execute, root } from './user-project.js'

it("in the manual's example of a role, another process takes over the job when its process is killed, and the two never run it at the same time", async () => {
  const { stdout } = await execute(process.execPath, [join(root, 'scripts/takeover/takeover.mjs')])
  expect(stdout).toMatch(/^(\w) worked until \S+ \(killed at \S+\), (?!\1)\w from \S+ on$/m)
  expect(stdout).toMatch(/^overlap: none; \d+\.\d s without anybody$/m)
}, 600_000)

it("in the manual's example of a role, the job moves to another process at each restart of a rolling deployment, and never runs in two at once", async () => {
  const { stdout } = await execute(process.execPath, [join(root, 'scripts/takeover/takeover.mjs'), '--deploy'])
  expect(stdout.match(/^(\w) worked until \S+ \(stopped at \S+\), (?!\1)\w from \S+ on$/gm)).toHaveLength(3)
  expect(stdout).toMatch(/^overlap: none; (\d+\.\d{3} s,? ){3}without anybody$/m)
}, 600_000)
