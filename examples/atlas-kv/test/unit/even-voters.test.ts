// The warning about an even number of voters.
import type { Configuration, Member } from 'helios-raft'
import { expect, it } from 'vitest'
import { evenVoters } from '../../src/server/even-voters.js'

function members(voters: number, learners = 0): readonly Member[] {
  const suffrages = [...Array<'voter'>(voters).fill('voter'), ...Array<'learner'>(learners).fill('learner')]
  return suffrages.map((suffrage, i) => ({ id: `node-${i}`, address: `h:${i}`, suffrage }))
}

it('the server logs one warning about an even number of voters, and only after the membership change has completed', () => {
  const lines: string[] = []
  const observe = evenVoters({ warn: (_, message) => void lines.push(message) })
  const inForce = (configuration: Partial<Configuration>): void =>
    observe({ members: [], votersOutgoing: [], ...configuration })
  for (const odd of [members(0), members(1), members(1, 1), members(3)]) inForce({ members: odd })
  inForce({ members: members(4), votersOutgoing: members(3) })
  expect(lines).toEqual([])
  inForce({ members: members(4) })
  inForce({ members: members(4, 1) })
  expect(lines).toEqual([expect.stringMatching(/^An even number of voters: 4 voters tolerate the loss of 1, as 3 do/)])
  inForce({ members: members(2) })
  expect(lines[1]).toContain('if either of the two voters is down, reads and writes fail')
})
