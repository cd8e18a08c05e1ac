// Deploys one cluster repeatedly in virtual time, each time with three processes under new ids.
import { describe, expect, it, onTestFinished } from 'vitest'
import { sized } from '../../support/sized.js'
import { Fleet } from './fleet.js'

const DEPLOYMENTS = Number(process.env['DEPLOYMENTS'] ?? sized({ quick: 3, long: 30 }))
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
    const fleet = new Fleet({ snapshot: SNAPSHOT })
    onTestFinished(() => fleet.stop())
    await fleet.found(['a', 'b', 'c'])
    let writes = 0
    for (let round = 0; round < DEPLOYMENTS; round++) {
      const old = [...fleet.running.keys()]
      for (const step of ROLLOUTS[round % ROLLOUTS.length] ?? '') {
        const writer = [...fleet.running.values()].at(-1)!
        const written = writer.map<number>('counts').update('writes', (count = 0) => count + 1)
        if (step === '-') await fleet.scrap(old.shift() ?? '')
        else {
          const fresh = await fleet.open(`p${writes}`)
          await fleet.until(() => fresh.health().ready)
        }
        await fleet.settled(written)
        writes += 1
      }
      await fleet.until(() => fleet.leader.health().bears === 1 && fleet.members.length <= MOST_MEMBERS)
    }
    await fleet.until(() => fleet.voters.length === 3)
    expect(fleet.voters.toSorted()).toEqual([...fleet.running.keys()].sort())
    await fleet.settled(fleet.leader.sync())
    expect(fleet.leader.map('counts').get('writes')).toBe(writes)
  })
})
