// Warns about an even number of voters, which costs an extra node and tolerates no more failures than one voter fewer.
import type { Configuration, Logger } from 'helios-raft'

/** Returns a configuration listener that warns once each time the number of voters changes to an even number. */
export function evenVoters(logger: Pick<Logger, 'warn'>): (configuration: Configuration) => void {
  let seen = 0
  return ({ members, votersOutgoing }) => {
    const voters = members.filter(({ suffrage }) => suffrage === 'voter').length
    // Skip joint configurations, because the number of voters is about to change.
    if (votersOutgoing.length > 0 || voters === seen) return
    seen = voters
    if (voters === 0 || voters % 2 === 1) return
    const what =
      voters === 2
        ? 'if either of the two voters is down, reads and writes fail: add a third'
        : `${voters} voters tolerate the loss of ${voters / 2 - 1}, as ${voters - 1} do: add one, or make one a learner with RAFT DEMOTE ID`
    logger.warn({ voters }, `An even number of voters: ${what}`)
  }
}
