// What the README begins with, from the packed package: `npm run takeover`.
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { execute, root } from './user-project.js'

it('lets another process take over the job of the README from one that is killed, and never both have it', async () => {
  const { stdout } = await execute(process.execPath, [join(root, 'scripts/takeover.mjs')])
  expect(stdout).toMatch(/^(\w) worked until \S+ \(killed at \S+\), (?!\1)\w from \S+ on$/m)
  expect(stdout).toMatch(/^overlap: none; \d+\.\d s without anybody$/m)
}, 600_000)

it('hands that job on at each restart of a deployment', async () => {
  const { stdout } = await execute(process.execPath, [join(root, 'scripts/takeover.mjs'), '--deploy'])
  expect(stdout.match(/^(\w) worked until \S+ \(stopped at \S+\), (?!\1)\w from \S+ on$/gm)).toHaveLength(3)
  expect(stdout).toMatch(/^overlap: none; (\d+\.\d{3} s,? ){3}without anybody$/m)
}, 600_000)
