// The introductory scenes: an election, a command, a lost leader, a partition, a snapshot.
import type { ClusterAction } from '../world/cluster-action.js'
import type { World } from '../world/world.js'
import { after, committedEverywhere, followersOf, leaderOf, leads, type Scene } from './scene.js'

const ask = (command: string): ClusterAction => ({ type: 'propose', command, node: 'leader' })

export const ELECTION: Scene = {
  name: 'election',
  title: 'An election',
  about:
    'The nodes have just started, and there is no leader. Each one waits for a random election timeout, shown by the ring around it. The first to time out asks for votes, and becomes the leader if a majority agrees.',
  tries: ['Kill the leader and watch the next election.', 'Kill a majority: the rest can’t elect a leader.'],
  nodes: 5,
  cues: [
    {
      when: committedEverywhere(1),
      says: 'There is a leader, and it keeps sending heartbeats. Send it a command, or select it and kill it.',
      deeds: () => [],
    },
  ],
}

export const SPLIT_VOTE: Scene = {
  name: 'split-vote',
  title: 'A split vote',
  about:
    'Two of four nodes time out at the same moment. Each gets two votes but needs three, so nobody wins. Timeouts are random, so next time one node will probably be first.',
  tries: ['Try another seed, and count the rounds.', 'Why do most clusters have an odd number of nodes?'],
  nodes: 4,
  isFixed: true,
  cues: [
    {
      when: after(0),
      deeds: () => [
        { type: 'slowLink', nodes: ['n1', 'n4'], latencyMs: 45 },
        { type: 'slowLink', nodes: ['n2', 'n3'], latencyMs: 45 },
        // Otherwise n2 would hear n1's pre-vote in time, and give way.
        { type: 'slowLink', nodes: ['n1', 'n2'], latencyMs: 110 },
      ],
    },
    {
      when: after(40),
      says: 'n1 and n2 time out at the same moment.',
      deeds: () => [
        { type: 'timeout', node: 'n1' },
        { type: 'timeout', node: 'n2' },
      ],
    },
    {
      when: ({ machines }) =>
        [...machines.values()].every(({ disk }) => disk.hardState.votedFor !== null) &&
        [...machines.values()].filter(({ core }) => core?.state.role === 'candidate').length === 2,
      says: 'All four votes are cast, two for each candidate. Nobody can win this term, because a node votes only once per term.',
      deeds: () => [
        { type: 'slowLink', nodes: ['n1', 'n4'], latencyMs: 12 },
        { type: 'slowLink', nodes: ['n2', 'n3'], latencyMs: 12 },
        { type: 'slowLink', nodes: ['n1', 'n2'], latencyMs: 12 },
      ],
    },
  ],
}

export const REPLICATION: Scene = {
  name: 'replication',
  title: 'From a command to a commit',
  about:
    'A client sends x=1. The leader appends it to its log and sends it to the followers. Once a majority has it on disk, it is committed: it survives the loss of any minority, and the client gets its answer.',
  tries: [
    'Send more commands.',
    'Kill followers until the leader has no majority, then send a command: it is not committed.',
  ],
  nodes: 5,
  cues: [
    { when: committedEverywhere(1), deeds: () => [ask('x=1')] },
    { when: committedEverywhere(2), deeds: () => [ask('x=2'), ask('y=7')] },
  ],
}

export const LOST_LEADER: Scene = {
  name: 'lost-leader',
  title: 'The leader dies',
  about:
    'The leader commits x=1, and dies just after accepting x=2. The others miss its heartbeats and elect a new leader. Only a node that has every committed entry can win, so x=1 is safe.',
  tries: ['Restart the old leader and watch it catch up.'],
  nodes: 5,
  cues: [
    { when: committedEverywhere(1), deeds: () => [ask('x=1')] },
    {
      when: committedEverywhere(2),
      says: 'The leader accepts one more command, and dies before any other node has it.',
      deeds: (world) => [ask('x=2'), { type: 'kill', node: leaderOf(world), takesMessages: true }],
    },
  ],
}

/** The leader and one follower. */
function minority(world: World): readonly string[] {
  return [leaderOf(world), followersOf(world)[0] ?? '']
}

export const PARTITION: Scene = {
  name: 'partition',
  title: 'A network partition',
  about:
    'The leader and one follower are cut off from the other three. The leader accepts a command but can’t commit it without a majority. The three elect their own leader. When the network heals, the newer term wins.',
  tries: ['Heal the network, and watch the uncommitted entry disappear.', 'Cut off another node.'],
  nodes: 5,
  isFixed: true,
  cues: [
    {
      when: committedEverywhere(1),
      says: 'The old leader can reach only one other node. A client still sends it a command.',
      deeds: (world) => [
        { type: 'partition', groups: [minority(world), followersOf(world).slice(1)] },
        { type: 'propose', command: 'x=lost', node: leaderOf(world) },
      ],
    },
    {
      when: (world) => world.leader !== null && (world.leader.core?.state.currentTerm ?? 0) > 1,
      says: 'Three of five are a majority. They have elected a new leader, and a client sends it a command.',
      deeds: () => [ask('x=kept')],
    },
  ],
}

export const SNAPSHOT: Scene = {
  name: 'snapshot',
  title: 'A snapshot for a late node',
  about:
    'A log can’t grow forever, so nodes save their state as a snapshot and discard the entries it covers. n3 is down while that happens. The entries it needs are gone, so the leader sends it the snapshot.',
  tries: ['Send more commands, and take another snapshot.'],
  nodes: 3,
  isFixed: true,
  cues: [
    { when: after(30), deeds: () => [{ type: 'timeout', node: 'n1' }] },
    { when: committedEverywhere(1), deeds: () => [{ type: 'kill', node: 'n3' }, ask('x=1'), ask('x=2'), ask('x=3')] },
    { when: committedEverywhere(4), deeds: () => ['n1', 'n2'].map((node) => ({ type: 'snapshot', node })) },
    { when: (world) => leads('n1')(world) && world.machine('n1').disk.baseIndex >= 4, deeds: () => [ask('x=4')] },
    { when: committedEverywhere(5), deeds: () => [{ type: 'restart', node: 'n3' }] },
  ],
}
