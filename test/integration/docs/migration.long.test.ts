// The programs of docs/how-to/change-the-shape-of-records.md, in the harness and on real processes.
import { fileURLToPath } from 'node:url'
import * as fc from 'fast-check'
import type { RaftStatus } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { forbidWarnings } from '../../support/process-warnings.js'
import { SEED } from '../../support/seed.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { NodeProcess } from '../support/node-process.mjs'
import { copyOfExamples, importExample } from './guide-examples.js'
import { cleanUp } from './samples.js'

const PROGRAM = fileURLToPath(new URL('./migration/member.mjs', import.meta.url))
const RELEASES = ['users-2.mjs', 'users-2-backfill.mjs']
const FIRST_COUNT = 10_000
const PATIENT = { timeoutMs: 90_000 }

afterEach(cleanUp)
forbidWarnings()

it.each(RELEASES)('%s passes the harness, and its queries are right before and after the conversion', async (file) => {
  const previous = (await importExample('migration/users-1.mjs')) as any
  const { createUsers, countInDomain, emailsOf } = (await importExample(`migration/${file}`)) as any
  const ids = [0, 1, 2, 3, 4]
  const register = fc.constantFrom(...ids).map((id) => ({ id, email: `${id}@d${id % 2}` }))
  const command = file.includes('backfill') ? fc.oneof(register, fc.constant({ type: 'backfill' })) : register
  const invariant = ({ state }: any) => {
    const known = ids.filter((id) => emailsOf(state, id) !== undefined)
    expect(known.map((id) => emailsOf(state, id))).toEqual(known.map((id) => [`${id}@d${id % 2}`]))
    expect(countInDomain(state, 'd1')).toBe(known.filter((id) => id % 2 === 1).length)
  }
  await testStateMachine(createUsers, { command, invariant, previous: previous.createUsers, seed: SEED, numRuns: 30 })
})

it.each(RELEASES)(
  '%s converts every record once on three processes, under writes, with a killed leader and a new member',
  async (file) => {
    const samples = copyOfExamples('migration')
    const directory = tempDirectory('helios-migration-')
    const create = (id: string, release: string) =>
      new NodeProcess({ id, directory, program: PROGRAM, args: [samples, release] })
    const members = ['a', 'b', 'c'].map((id) => create(id, 'users-1.mjs'))
    const added = create('d', file)
    onTestFinished(() => [...members, added].forEach((member) => member.end()))
    await Promise.all(members.map((member) => member.listen()))
    const bootstrap = members.map(({ id, address }) => ({ id, address }))
    const restart = async (member: NodeProcess) => {
      member.args = [samples, file]
      await member.listen()
      await member.run({ bootstrap })
      await member.ask('ready')
    }
    const statusOf = (member: NodeProcess) => member.ask('status') as Promise<RaftStatus>
    await Promise.all(members.map((member) => member.run({ bootstrap }).then(() => member.ask('ready'))))
    for (let first = 0; first < FIRST_COUNT; first += 1_000) await members[0]!.ask('register', { first, count: 1_000 })

    let count = FIRST_COUNT
    const writer = new AbortController()
    const writing = (async () => {
      for (let turn = 0; !writer.signal.aborted; turn++) {
        // Registering a user twice has no effect, so a write whose outcome is unknown is sent again.
        const write = () =>
          members
            .filter(({ isUp }) => isUp)
            .at(-(turn++ % 2))!
            .ask('register', { first: count, count: 1 })
        await poll(() => write().then(() => true), PATIENT)
        count += 1
      }
    })()

    for (const member of members) {
      await member.stop()
      await restart(member)
      expect(await poll(() => member.ask('count'), PATIENT)).toBeGreaterThanOrEqual(FIRST_COUNT)
    }
    const leader = await poll(async () => {
      const statuses = await Promise.all(members.map(statusOf))
      return members[
        statuses.findIndex(({ role, configuration }) => role === 'leader' && configuration.stateVersion === 2)
      ]
    }, PATIENT)
    await leader.kill()
    await restart(leader)
    await added.listen()
    await added.run({})
    await members[0]!.ask('addMember', { member: { id: 'd', address: added.address } })
    await poll(async () => ((await added.ask('shapes')) as { oldCount: number }).oldCount === 0, PATIENT)
    writer.abort()
    await writing

    expect(count).toBeGreaterThan(FIRST_COUNT)
    for (const member of [...members, added]) {
      expect(await member.ask('shapes')).toEqual({ oldCount: 0, indexedCount: count })
      expect([await member.ask('count'), await member.ask('emails', { user: 7 })]).toEqual([count, ['7@d1']])
      expect((await statusOf(member)).divergence).toBeNull()
    }
  },
  360_000,
)
