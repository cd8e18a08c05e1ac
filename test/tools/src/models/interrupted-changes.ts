// Models of membership changes that elections and crashes interrupt, which is where stuck states arise.
import type { Model } from '../../../../dist/testing/model-checker/model.js'

/** A model without the settings that it shares with all others. */
type Bounds = Partial<Model> & Pick<Model, 'name' | 'description'>

/** Node a leads, and its successor replicates. Either may be asked for the change, and any node may crash. */
const ONE_ELECTION = { start: { type: 'led' }, maxChanges: 1, crashes: 1, resends: false, sendsEagerly: true } as const

/** A third leader is elected too, but its entries reach no other node. */
const TWO_ELECTIONS = { ...ONE_ELECTION, maxTerm: 3, lastTermReplicates: false } as const

/** Roughly slowest first. */
export const INTERRUPTED_CHANGES: readonly Bounds[] = [
  {
    ...ONE_ELECTION,
    name: 'joint-three-voters',
    description: 'a learner replaces the leader of three voters by joint consensus, with an election and a crash',
    learners: 1,
    changes: [[1, 2, 3]],
    candidates: [1],
  },
  {
    ...TWO_ELECTIONS,
    name: 'promotion-elections',
    description: 'a learner becomes the fourth voter, with two elections',
    learners: 1,
    changes: [[0, 1, 2, 3]],
    candidates: [0, 1],
    crashes: 0,
  },
  {
    ...TWO_ELECTIONS,
    name: 'demotion',
    description: 'one of three voters becomes a learner, with two elections and a crash',
    changes: [[0, 1]],
    demotes: true,
  },
  {
    ...TWO_ELECTIONS,
    name: 'joint-two-voters',
    description: 'a learner replaces the leader of two voters by joint consensus, with two elections and a crash',
    voters: 2,
    learners: 1,
    changes: [[1, 2]],
  },
  {
    ...TWO_ELECTIONS,
    name: 'leader-removal',
    description: 'the leader of three voters is removed, with two elections and a crash',
    changes: [[1, 2]],
  },
  {
    ...TWO_ELECTIONS,
    name: 'promotion-two-voters',
    description: 'a learner becomes the third voter, with two elections and a crash',
    voters: 2,
    learners: 1,
    changes: [[0, 1, 2]],
    candidates: [1, 2],
  },
  {
    ...TWO_ELECTIONS,
    name: 'demotion-slow',
    description: 'the leader of two voters is demoted and promoted again, with two elections, slow disks and a crash',
    voters: 2,
    changes: [[1], [0, 1]],
    maxChanges: 2,
    demotes: true,
    disks: 'slow',
  },
  {
    ...ONE_ELECTION,
    name: 'promotion',
    description: 'a learner becomes the fourth voter, with an election and a crash',
    learners: 1,
    changes: [[0, 1, 2, 3]],
    candidates: [1],
  },
  {
    ...ONE_ELECTION,
    name: 'confirmed-change',
    description: 'a joint change waits for the future voters to confirm a round, with an election and a crash',
    voters: 2,
    learners: 1,
    changes: [[1, 2]],
    candidates: [1],
    confirmsVoterChanges: true,
    heartbeats: 'any',
  },
]
