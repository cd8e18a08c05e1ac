// Lists the previous release's tests that old-tests.mjs skips, because a program that does the same must change. Each
// names the bold title of the step in CHANGELOG.md that tells users how. Without a step, keep the old behavior working.

const NEW_FINDINGS = 'Handle the new kinds of findings'
const CONFIRMED_CHANGES = 'Changes of voters are always confirmed in the core'
const DIVERGENCE = 'Check for a divergence first'
const COPIED_RESULTS = 'Results are copies'
const TWO_NAMES = 'Expect two names for a snapshot file'
const OWN_MACHINE = 'Create a state machine for each node'
const WHOLE_SNAPSHOT = 'Read the whole snapshot in restore'

/** Each of `titles` is a test's title as it stands in `file`, or a part of it without placeholders. */
export const EXCLUSIONS = [
  {
    step: 'Upgrade older builds through 0.1',
    file: 'test/integration/node/joining.test.ts',
    titles: ['a node that tries to join through a follower on an older release'],
  },
  {
    step: 'Rename deprecated options and fields',
    file: 'test/integration/cluster/queue-threads.test.ts',
    titles: ['a worker whose module has no default export takes no jobs, and logs why'],
  },
  {
    step: NEW_FINDINGS,
    file: 'test/unit/node/diagnosis/removed-nodes.test.ts',
    titles: ['diagnose says to stop or add a removed'],
  },
  {
    step: NEW_FINDINGS,
    file: 'test/unit/node/snapshots/failure-reports.test.ts',
    titles: ['failing snapshots are printed once, and appear in the status, diagnose and a metric'],
  },
  {
    step: CONFIRMED_CHANGES,
    file: 'test/paper/section-6.test.ts',
    titles: [
      'a configuration takes effect as soon as it is appended, before it is committed',
      'a node reverts to the previous cluster configuration when an uncommitted membership change is truncated',
      'an uncommitted configuration survives a restart',
      "a new leader completes its predecessor's uncommitted membership change, and then accepts the next one",
      'a promoted learner votes even before it has received the configuration that promotes it',
      'a leader that removes itself does not count itself, leads until the removal commits, then transfers',
      "a two-voter cluster still elects a leader after a restart when only the old leader's log holds its own",
      'a leader whose removal is committed rejects proposals while its earlier entries are still uncommitted',
    ],
  },
  {
    step: CONFIRMED_CHANGES,
    file: 'test/paper/thesis-6.4.1.test.ts',
    titles: [
      "only voters in the latest configuration count toward a leader's read lease, even if that configuration is",
    ],
  },
  {
    step: CONFIRMED_CHANGES,
    file: 'test/scenarios/membership/changes.test.ts',
    titles: [
      'after promoting a learner to voter, the leader waits a full election timeout to hear from it before',
      'removing a voter shrinks the quorum, which can commit pending entries',
      'an election uses the latest configuration in the log, and the new leader completes the joint change',
      'a removed leader appends no configuration after sending TimeoutNow, and leaves a pending membership',
      'a leader that transfers leadership while removing itself still reports the removal as done',
      'a removed leader that has sent TimeoutNow reports a retry of its own removal as done',
      'after a leadership transfer in the middle of a joint-consensus membership change, the new leader',
    ],
  },
  {
    step: CONFIRMED_CHANGES,
    file: 'test/scenarios/membership/interrupted-promotion.test.ts',
    titles: ['two of three voters elect a leader after the next one crashes before its first commit'],
  },
  {
    step: CONFIRMED_CHANGES,
    file: 'test/scenarios/membership/regressions.test.ts',
    titles: [
      'etcd 12359: a new leader is elected if the old leader crashes before followers learn that a membership',
      'etcd 12136: the cluster leaves the joint configuration even if its leader crashes right after committing',
      'openraft 1808: installing a snapshot discards a conflicting uncommitted configuration',
    ],
  },
  {
    step: DIVERGENCE,
    file: 'test/unit/node/replicated/machine-use.test.ts',
    titles: ['holds a symbol'],
  },
  {
    step: DIVERGENCE,
    file: 'test/unit/testing/states/likely-mistakes.long.test.ts',
    titles: ['simulate warns of random numbers in a field that the digest omits'],
  },
  {
    step: COPIED_RESULTS,
    file: 'test/unit/testing/states/likely-mistakes.long.test.ts',
    titles: ['a result that the state also holds'],
  },
  {
    step: COPIED_RESULTS,
    file: 'test/unit/testing/suites/state-machine-suite.test.ts',
    titles: ['AliasedResult'],
  },
  {
    step: COPIED_RESULTS,
    file: 'test/unit/testing/simulate/reapply.test.ts',
    titles: ['whose apply returns an object that later commands mutate'],
  },
  {
    step: COPIED_RESULTS,
    file: 'test/unit/testing/suites/state-machine-sequences.test.ts',
    titles: ['a result does not change'],
  },
  {
    step: 'Snapshot errors hide keys',
    file: 'test/unit/state-machines/create-state-machine.test.ts',
    titles: ['createStateMachine refuses a snapshot when'],
  },
  {
    step: TWO_NAMES,
    file: 'test/integration/node/missing-snapshot.test.ts',
    titles: [
      'was deleted warns, and sends a new snapshot to a member that needs it',
      'was deleted fails, after which a backup and a restart succeed',
    ],
  },
  {
    step: TWO_NAMES,
    file: 'test/integration/node/snapshots.test.ts',
    titles: ['snapshots keep the log bounded, and every node restores its state from them after a restart'],
  },
  {
    step: OWN_MACHINE,
    file: 'test/unit/node/minimal-store.test.ts',
    titles: ['nodes on a minimal log store can be restarted both before and after the cluster bootstraps'],
  },
  {
    step: OWN_MACHINE,
    file: 'test/unit/node/replicated/machine-use.test.ts',
    titles: [
      'a new copy of a used object from createStateMachine keeps its state',
      "a state that isn't plain data starts, and its reuse causes a warning",
      'a sealed state restarts without a reset',
      'a restart resets a nested plain part, and warns of a class beside it',
      'a reused class instance keeps its state, and causes one warning',
      'a state machine from another store keeps its state, and causes a warning',
      'nodes that share a state machine cause one warning, before any command',
      'a state machine whose apply has outlasted its node causes a warning',
      'a node that restores a snapshot into the state machine of a running node causes a warning',
    ],
  },
  {
    step: WHOLE_SNAPSHOT,
    file: 'test/unit/state-machines/combine.test.ts',
    titles: ['even if the preceding sub-state-machine did not read all of its snapshot data'],
  },
  {
    step: WHOLE_SNAPSHOT,
    file: 'test/unit/node/bootstrap/replaced-member.test.ts',
    titles: ['a replaced initial member keeps the metadata from addMember while its first snapshot is slow to install'],
  },
  {
    step: WHOLE_SNAPSHOT,
    file: 'test/unit/testing/simulate/reapply.test.ts',
    titles: [
      'simulate() fails and names the field that restore() loses in the state machine',
      'SimulatedCluster also tests snapshot and restore when it is disposed',
    ],
  },
  {
    step: 'Return the command from beforePropose',
    file: 'test/unit/testing/states/likely-mistakes.long.test.ts',
    titles: ['a beforePropose that returns a verdict'],
  },
]
