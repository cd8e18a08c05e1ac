// Seeded bugs in the membership management of `helios-raft/cluster`: voters that are wrongly demoted or promoted, and
// processes that mishandle their own membership or a damaged disk.
import type { MemberHealth } from '../../cluster/members/member-health.js'
import { type ClusterRules, clusterRules } from '../../cluster/rules.js'
import { HEALING, type Healing, healingOf } from '../../node/options/healing.js'
import type { ClusterLayerBug } from './cluster-layer-bug.js'
import type { BugTable } from './seeded-bug.js'

/** Demotes the voters that match `isDropped` whenever the correct rule would change nothing. */
function demoteWhen(isDropped: (voter: MemberHealth) => boolean): ClusterLayerBug {
  const wantedVoters: ClusterRules['wantedVoters'] = (seen, wanted) => {
    const voters = seen.filter(({ votes }) => votes)
    const left = voters.filter((voter) => !isDropped(voter)).map(({ id }) => id)
    return clusterRules.wantedVoters(seen, wanted) ?? (left.length > 0 && left.length < voters.length ? left : null)
  }
  return { rules: { wantedVoters } }
}

/** Runs the correct rule on a falsified view of the members. */
function withFalseHealth(mistake: (member: MemberHealth) => Partial<MemberHealth>): ClusterLayerBug {
  const mistaken = (seen: readonly MemberHealth[]): readonly MemberHealth[] =>
    seen.map((one) => ({ ...one, ...mistake(one) }))
  return { rules: { wantedVoters: (seen, wanted) => clusterRules.wantedVoters(mistaken(seen), wanted) } }
}

/** Passes wrong information about a process's disk to its node. */
function withFalseHealing(wrong: Partial<Healing>): ClusterLayerBug {
  const breakDisk: ClusterLayerBug['breakDisk'] = (disk) => {
    const placeFor = disk.adjustMembership.bind(disk)
    disk.adjustMembership = (usual) => {
      const place = placeFor(usual)
      return { ...place, [HEALING]: { ...healingOf(place), ...wrong } }
    }
  }
  return { breakDisk }
}

const ofVotes = { hazard: 'H48', profile: 'deployments', internals: {} } as const

export const VOTE_BUGS: BugTable = {
  'votes-shrink-at-silence': {
    ...ofVotes,
    description: 'a voter that is gone and not heard loses its vote without a long wait, although no spare takes it',
    layer: demoteWhen(({ isGone, isLongGone, isAway }) => isGone && isAway && !isLongGone),
  },
  'goodbye-without-spare-drops-vote': {
    ...ofVotes,
    description: 'a voter that closes loses its vote, although no spare takes it',
    layer: demoteWhen(({ isGone, isAway }) => isGone && !isAway),
  },
  'below-three-by-itself': {
    ...ofVotes,
    description: 'a voter on whose return nobody counts loses its vote, however few are left',
    layer: demoteWhen(({ isLongGone }) => isLongGone),
  },
  'spare-not-caught-up-votes': {
    ...ofVotes,
    hazard: 'H46',
    description: 'a spare is chosen for a vote although it does not answer or has not caught up',
    layer: withFalseHealth(({ votes }) => (votes ? {} : { isResponsive: true, isHealthy: true })),
  },
  'diskless-gets-vote': {
    ...ofVotes,
    hazard: 'H19',
    description: 'a process without a disk counts as a spare',
    layer: withFalseHealth(({ tags }) => (tags?.votes === 'diskless' ? { tags: { ...tags, votes: 'may' } } : {})),
  },
  'close-does-not-wait-for-spare': {
    ...ofVotes,
    description: 'a voter that closes ends before a spare has its vote',
    layer: {
      breakProcess: (_, members) => {
        const close = members.close.bind(members)
        members.close = async (leaves) => (leaves ? close(leaves) : undefined)
      },
    },
  },
  'forgotten-never-asks-again': {
    ...ofVotes,
    hazard: 'H45',
    description: 'a process that was forgotten while it was away waits for a leader that will never speak to it',
    layer: { breakProcess: ({ node }) => void (node.rejoin = () => {}) },
  },
  'closed-spare-gets-vote': {
    ...ofVotes,
    hazard: 'H46',
    description: 'a spare that closes ends at once, and the leader still gives it the vote that it had planned',
    layer: {
      breakProcess: (engine, members) => {
        const { node } = engine
        const [end, close] = [engine.close.bind(engine), members.close.bind(members)]
        const change = node.changeMembership.bind(node)
        engine.close = () => {
          if (node.status().suffrage === 'learner')
            members.close = async (leaves) => (leaves ? close(leaves) : undefined)
          return end()
        }
        node.changeMembership = (next) => change(next)
      },
    },
  },
  'gone-voter-keeps-vote': {
    ...ofVotes,
    description: 'a voter that was killed keeps its vote although there is a spare',
    layer: withFalseHealth(({ isAway }) => (isAway ? { isGone: false, isLongGone: false } : {})),
  },
  'every-spare-gets-vote': {
    ...ofVotes,
    description: 'a spare gets a vote although that makes an even number, or more than are wanted',
    layer: {
      rules: {
        wantedVoters: (seen, wanted) => {
          const all = seen.filter(({ votes, isHealthy, tags }) => votes || (isHealthy && tags?.votes === 'may'))
          if (seen.some(({ isGone }) => isGone)) return clusterRules.wantedVoters(seen, wanted)
          return all.some(({ votes }) => !votes) ? all.map(({ id }) => id) : null
        },
      },
    },
  },
  'nobody-is-forgotten': {
    ...ofVotes,
    hazard: 'H45',
    description: 'a process without a vote stays on the list however long it is gone',
    layer: {
      breakProcess: ({ node }) => {
        const change = node.changeMembership.bind(node)
        node.changeMembership = (next, options) =>
          next.length < node.status().configuration.members.length
            ? Promise.reject(new Error('never'))
            : change(next, options)
      },
    },
  },
  'lost-disk-blocks-its-name': {
    ...ofVotes,
    hazard: 'H19',
    description: 'the leader makes no room for a process that comes back without its disk',
    layer: {
      breakProcess: ({ node }) => {
        const remove = node.removeMember.bind(node)
        node.removeMember = (id, options) => (id === node.id ? remove(id, options) : Promise.reject(new Error('never')))
      },
    },
  },
  'ready-at-once': {
    ...ofVotes,
    description: 'a process is ready as soon as it runs, so a rollout stops the next one too early',
    layer: {
      breakProcess: (_, members) => {
        const health = members.health.bind(members)
        members.health = () => ({ ...health(), ready: true })
      },
    },
  },
  'damaged-disks-found-anew': {
    ...ofVotes,
    hazard: 'H88, H112',
    description: 'a founder that has set its damaged folder aside starts with its list, as if it were new',
    layer: {
      breakDisk: (disk) => {
        disk.adjustMembership = (place) => ({ ...place, [HEALING]: { checksLog: true, hasLostData: false } })
      },
    },
  },
  'wiped-founder-founds-with-damaged': {
    ...ofVotes,
    hazard: 'H88, H112',
    description: 'a process that has set its damaged folder aside lets a founder with an empty disk take it for new',
    layer: withFalseHealing({ hasLostData: false }),
  },
  'older-damage-unseen': {
    ...ofVotes,
    hazard: 'H88',
    description: 'a start looks only at the end of the log, so damage before that is never set aside',
    layer: withFalseHealing({ checksLog: false }),
  },
  'damaged-folder-replaced': {
    ...ofVotes,
    hazard: 'H88',
    description: 'a second damaged folder takes the place of the first',
    layer: {
      breakDisk: (disk, folders) => {
        const aside = `${disk.folder}.damaged-1`
        disk.setAside = () => folders.rename(disk.folder, aside).then(() => aside)
      },
    },
  },
}
