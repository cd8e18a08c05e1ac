// Deploys, restarts and kills an `openCluster` application while clients write, with real processes, sockets and disks.
// Timings are printed but never asserted.
import { describe, expect, onTestFinished, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { bySize } from '../../support/test-size.js'
import { AppProcesses } from './deployments/fleet.mjs'

const INITIAL_MEMBERS = ['a', 'b', 'c']
const DEPLOYMENTS = bySize({ standard: 4, full: 10 })

async function startDeployment(options: { readonly aliveMs?: number } = {}): Promise<AppProcesses> {
  const directory = tempDirectory('helios-deployments-')
  const fleet = new AppProcesses(directory, () => options)
  onTestFinished(() => fleet.end())
  await fleet.bootstrap(INITIAL_MEMBERS)
  await fleet.newWrite()
  return fleet
}

async function expectNoLostOrRejectedWrites(fleet: AppProcesses): Promise<void> {
  expect({ lost: await fleet.lost(), refusals: fleet.refusals }).toEqual({ lost: 0, refusals: [] })
}

async function msOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return Math.round(performance.now() - began)
}

function figuresOf({ writes, longestPauseMs, longestCloseMs }: AppProcesses): string {
  return `writes=${writes} longestPauseMs=${Math.round(longestPauseMs)} longestCloseMs=${Math.round(longestCloseMs)}`
}

type Deployment = (
  fleet: AppProcesses,
  changes: readonly { readonly old: string; readonly fresh: string }[],
) => Promise<void>

const startThenStop: Deployment = async (fleet, changes) => {
  for (const { old, fresh } of changes) {
    await fleet.add(fresh)
    await fleet.close(old)
  }
}

/** Each new process reuses its predecessor's address, as on a machine with a fixed port. */
const stopThenStart: Deployment = async (fleet, changes) => {
  for (const { old, fresh } of changes) {
    await fleet.close(old)
    await fleet.add(fresh, { address: fleet.addressOf(old) })
  }
}

const allAtOnce: Deployment = async (fleet, changes) => {
  await Promise.all(changes.map(({ fresh }) => fleet.add(fresh)))
  await Promise.all(changes.map(({ old }) => fleet.close(old)))
}

describe('application deployments', { timeout: 600_000 }, () => {
  test(`${DEPLOYMENTS} consecutive deployments with new node ids neither reject nor lose a write`, async () => {
    const fleet = await startDeployment({ aliveMs: 4_000 })
    const kinds = [startThenStop, stopThenStart, allAtOnce]
    for (let at = 0; at < DEPLOYMENTS; at++) {
      const deploy = kinds[at % kinds.length]!
      const changes = fleet.running.map((old, place) => ({ old, fresh: `v${at + 1}-${place}` }))
      await deploy(fleet, changes)
    }
    await expectNoLostOrRejectedWrites(fleet)
    const recent = [1, 2, 3].map((back) => `v${DEPLOYMENTS - back}-`)
    const { voters, others } = await fleet.until('the earlier ones to be forgotten', (view) =>
      view.others.every((id) => recent.some((prefix) => id.startsWith(prefix))),
    )
    console.log(`${DEPLOYMENTS} deployments: ${figuresOf(fleet)} voters=${voters.join()} others=${others.join()}`)
    expect(voters).toEqual([0, 1, 2].map((place) => `v${DEPLOYMENTS}-${place}`))
  })

  test('a fourth, non-voting process is promoted to voter when the leader of three voters is killed', async () => {
    const fleet = await startDeployment()
    await fleet.add('spare')
    const { id: killed } = await fleet.until('a spare', ({ others }) => others.includes('spare'))
    await fleet.kill(killed)
    const ms = await msOf(() =>
      fleet.until(
        'the spare to vote',
        ({ voters, faultTolerance }) => voters.includes('spare') && faultTolerance === 1,
      ),
    )
    await expectNoLostOrRejectedWrites(fleet)
    console.log(`a killed leader with a spare: untilOneMayFailMs=${ms} ${figuresOf(fleet)}`)
    expect((await fleet.until('a leader')).voters).toEqual(fleet.running)
  })

  test('after a full shutdown, the cluster accepts writes again without the process that stopped last', async () => {
    const fleet = await startDeployment()
    await fleet.add('spare')
    for (const id of fleet.running) await fleet.close(id)
    const ms = await msOf(async () => {
      await Promise.all(INITIAL_MEMBERS.map((id) => fleet.start(id, { until: 'isServed' })))
      await fleet.newWrite()
    })
    await expectNoLostOrRejectedWrites(fleet)
    console.log(`a stop of all: fromStartToWriteMs=${ms} longestCloseMs=${Math.round(fleet.longestCloseMs)}`)
  })

  test('a rolling restart of all members causes no membership change and loses no write', async () => {
    const fleet = await startDeployment()
    await expectNoLostOrRejectedWrites(fleet)
    const before = fleet.configurations
    for (const id of INITIAL_MEMBERS) {
      await fleet.close(id)
      await fleet.start(id)
    }
    await expectNoLostOrRejectedWrites(fleet)
    console.log(`a rolling restart: configurationEntries=${fleet.configurations - before} ${figuresOf(fleet)}`)
    expect(before).toBeGreaterThan(0)
    expect(fleet.configurations).toBe(before)
  })

  test('a cluster scaled from three to five processes loses no write when two processes, including the leader, are killed', async () => {
    const fleet = await startDeployment()
    await Promise.all([fleet.add('d'), fleet.add('e')])
    const { id: leader } = await fleet.until('five voters', ({ faultTolerance }) => faultTolerance === 2)
    await Promise.all([leader, leader === 'a' ? 'b' : 'a'].map((id) => fleet.kill(id)))
    await expectNoLostOrRejectedWrites(fleet)
    console.log(`two of five killed: ${figuresOf(fleet)}`)
  })
})
