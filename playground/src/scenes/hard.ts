// The scenes that explain Raft's subtler rules: figures 7 and 8 of the paper, and a vote that isn't saved.
import { type Disk, diskOf } from '../world/disk.js'
import type { Flight } from '../world/network.js'
import { after, committedEverywhere, leads, type Scene } from './scene.js'

/** Figure 7: logs that differ after a series of leader crashes. n1 is the next leader. */
const FIGURE_7: Readonly<Record<string, Disk>> = {
  n1: diskOf([1, 1, 1, 4, 4, 5, 5, 6, 6, 6], 7),
  n2: diskOf([1, 1, 1, 4, 4, 5, 5, 6, 6], 7),
  n3: diskOf([1, 1, 1, 4], 7),
  n4: diskOf([1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6], 7),
  n5: diskOf([1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7], 7),
  n6: diskOf([1, 1, 1, 4, 4, 4, 4], 7),
  n7: diskOf([1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], 7),
}

export const DIVERGED_LOG: Scene = {
  name: 'diverged-log',
  title: 'Logs that differ',
  about:
    'Figure 7 of the Raft paper: after a series of leader crashes, all seven logs differ. n1 is elected. For each follower, it finds the last entry on which they agree and replaces everything after it.',
  tries: ['Who can’t vote for n1, and why?', 'Which entries disappear? None of them was ever committed.'],
  nodes: 7,
  isFixed: true,
  disks: FIGURE_7,
  cues: [{ when: after(30), deeds: () => [{ type: 'timeout', node: 'n1' }] }],
}

export const FIGURE_8: Scene = {
  name: 'figure-8',
  title: 'Entries from earlier terms',
  about:
    'Figure 8 of the Raft paper. n1, the leader of term 4, copies entry 2 from term 2 to a majority. It still doesn’t commit the entry, and for good reason: n5 can be elected without it and overwrite it.',
  tries: ['Switch the rule off, and watch a committed entry get lost.'],
  nodes: 5,
  isFixed: true,
  appendEntries: 1,
  disks: {
    n1: diskOf([1, 2], 3),
    n2: diskOf([1, 2], 3),
    n3: diskOf([1], 3, 'n5'),
    n4: diskOf([1], 3, 'n5'),
    n5: diskOf([1, 3], 3, 'n5'),
  },
  down: ['n5'],
  rule: {
    bug: 'commit-old-term',
    text: 'A leader commits by counting copies only for entries from its own term.',
    isBroken: false,
    conclusion: {
      when: (world) => committedEverywhere(3)(world) && world.machine('n1').disk.log[1]?.term === 3,
      says: 'Entry 2 from term 2 has been overwritten, but n1 never committed it. Nothing that was committed is lost.',
      deeds: () => [],
    },
    otherwise: {
      about:
        'Figure 8 of the Raft paper, without the rule. n1, the leader of term 4, copies entry 2 from term 2 to a majority and commits it. Then n5 is elected without that entry and overwrites it: a committed write is lost.',
      tries: ['Switch the rule on, and watch n1 leave entry 2 uncommitted.'],
    },
  },
  cues: [
    {
      when: after(20),
      says: 'In term 2, n1 copied entry 2 to n2. In term 3, n5 wrote a different entry 2 and crashed. Now n1 starts an election.',
      deeds: () => [{ type: 'timeout', node: 'n1' }],
    },
    {
      when: leads('n1'),
      deeds: () => [{ type: 'cut', from: 'n1', to: 'n4' }],
    },
    {
      when: (world) =>
        ['n2', 'n3'].every((id) => (world.machine('n1').core?.state.progress.get(id)?.matchIndex ?? 0) >= 2),
      says: 'Entry 2 from term 2 is on n1, n2 and n3, a majority. Is it safe? n1 and n2 go down, and n5 comes back.',
      deeds: () => [
        { type: 'kill', node: 'n1', takesMessages: true },
        { type: 'kill', node: 'n2' },
        { type: 'heal' },
        { type: 'restart', node: 'n5' },
      ],
    },
    {
      // n5's first attempt fails, because it doesn't know n1's term yet.
      when: (world) => (world.machine('n5').core?.state.currentTerm ?? 0) >= 4,
      deeds: () => [{ type: 'timeout', node: 'n5' }],
    },
    {
      when: leads('n5'),
      says: 'n5 won because its last entry is from term 3, which is newer than term 2. It overwrites entry 2 everywhere.',
      deeds: () => [
        { type: 'restart', node: 'n1' },
        { type: 'restart', node: 'n2' },
      ],
    },
  ],
}

function isRefusalByN3({ from, to, message }: Flight): boolean {
  return (
    from === 'n3' && to === 'n2' && message.type === 'requestVoteResponse' && message.term === 1 && !message.voteGranted
  )
}

export const FORGOTTEN_VOTE: Scene = {
  name: 'forgotten-vote',
  title: 'A forgotten vote',
  about:
    'n3 votes for n1, restarts, and forgets its vote. It then votes for n2 in the same term, and there are two leaders. This is why a node writes its vote to disk before it answers.',
  tries: ['Switch the rule on, and watch n3 refuse the second vote.'],
  nodes: 3,
  isFixed: true,
  rule: {
    bug: 'vote-forgotten-at-restart',
    text: 'A node saves its vote on disk and remembers it after a restart.',
    isBroken: true,
    conclusion: {
      when: ({ network }) => network.packets.some(({ flight }) => isRefusalByN3(flight)),
      says: 'n3 remembers that it voted for n1, and refuses n2. Term 1 has only one leader.',
      deeds: () => [],
    },
    otherwise: {
      about:
        'n3 votes for n1 and restarts. It reads its vote back from disk, so it refuses to vote for n2 in the same term. The term has only one leader.',
      tries: ['Switch the rule off, and watch two nodes win the same term.'],
    },
  },
  cues: [
    {
      when: after(0),
      deeds: () => [
        { type: 'slowLink', nodes: ['n2', 'n3'], latencyMs: 80 },
        { type: 'slowLink', nodes: ['n1', 'n2'], latencyMs: 40 },
      ],
    },
    { when: after(40), says: 'n2 times out. Its links are slow.', deeds: () => [{ type: 'timeout', node: 'n2' }] },
    { when: after(90), says: 'n1 times out too.', deeds: () => [{ type: 'timeout', node: 'n1' }] },
    {
      when: leads('n1'),
      says: 'n1 won with n3’s vote. Now n1 is cut off and n3 restarts, while n2 is still waiting for n3’s answer.',
      deeds: () => [
        { type: 'kill', node: 'n3' },
        { type: 'partition', groups: [['n1'], ['n2', 'n3']] },
        { type: 'slowLink', nodes: ['n2', 'n3'], latencyMs: 12 },
        { type: 'restart', node: 'n3' },
      ],
    },
  ],
}
