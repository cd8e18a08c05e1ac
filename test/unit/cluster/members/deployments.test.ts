// Deploys one cluster repeatedly in virtual time, each time with three processes under new ids.
// @module-tag slow
import { describe, expect, it, onTestFinished } from 'vitest'
import { bySize } from '../../../support/test-size.js'
import { ProcessCluster } from '../process-cluster.js'

const DEPLOYMENTS = Number(process.env['DEPLOYMENTS'] ?? bySize({ quick: 3, standard: 10, full: 30 }))
/** Three voters, plus the eight most recently departed members. */
const MOST_MEMBERS = 11
/**
 * Early processes receive the whole log, and later ones a snapshot. With the default policy each would replay 10,000
 * entries or more, many of them configuration changes.
 */
const SNAPSHOT = { everyEntries: 50, trailingEntries: 20 }

/** The steps of a rollout: `+` starts the next new process and waits until it is ready, `-` closes the next old one. */
const ROLLOUTS = ['+-+-+-', '-+-+-+', '+++---']

describe('rolling deployments with new process ids', () => {
  it(`no write fails or is lost across ${DEPLOYMENTS} rolling deployments`, {
    timeout: 90_000 + 3_000 * DEPLOYMENTS,
  }, async () => {
    const sim = new ProcessCluster({ snapshot: SNAPSHOT })
    onTestFinished(() => sim.stop())
    await sim.bootstrap(['a', 'b', 'c'])
    let writes = 0
    for (let round = 0; round < DEPLOYMENTS; round++) {
      const old = [...sim.running.keys()]
      for (const step of ROLLOUTS[round % ROLLOUTS.length] ?? '') {
        const writer = [...sim.running.values()].at(-1)!
        const written = writer.map<number>('counts').update('writes', (count = 0) => count + 1)
        if (step === '-') await sim.closeAndWipe(old.shift() ?? '')
        else {
          const fresh = await sim.open(`p${writes}`)
          await sim.until(() => fresh.health().ready)
        }
        await sim.settled(written)
        writes += 1
      }
      await sim.until(() => sim.leader.health().faultTolerance === 1 && sim.members.length <= MOST_MEMBERS)
    }
    await sim.until(() => sim.voters.length === 3)
    expect(sim.voters.toSorted()).toEqual([...sim.running.keys()].sort())
    await sim.settled(sim.leader.sync())
    expect(sim.leader.map('counts').get('writes')).toBe(writes)
  })
})
