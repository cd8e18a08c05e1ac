// Lists the previous release's tests that old-tests.mjs skips, because a program that does the same must change. Each
// names the bold title of the step in CHANGELOG.md that tells users how. Without a step, keep the old behavior working.

/** Each of `titles` is a test's title as it stands in `file`, or a part of it without placeholders. */
export const EXCLUSIONS = [
  {
    step: 'Upgrade 0.1 through 0.2',
    file: 'test/integration/tcp/older-protocol.test.ts',
    titles: ['a peer of protocol version 9 refuses it, and logs how to upgrade'],
  },
  {
    step: 'Copy the .snapshot files',
    file: 'test/integration/node/snapshots.test.ts',
    titles: ['snapshots keep the log bounded, and every node restores its state from them after a restart'],
  },
  {
    step: 'Expect findings of the comparison sooner',
    file: 'test/unit/node/snapshots/failure-reports.test.ts',
    titles: ['failing snapshots are printed once, and appear in the status, diagnose and a metric until one succeeds'],
  },
  {
    step: "Expect a retry to reject if its result isn't plain",
    file: 'test/simulation/simulate.test.ts',
    titles: ['simulate() warns of a result that a session converts, even if no call is retried'],
  },
  {
    step: 'Set concurrentSnapshots on a class that streams a copy',
    file: 'test/unit/testing/suites/state-machine-suite.test.ts',
    titles: [
      'Lazy',
      'LateFirstChunk',
      'a state machine with a single snapshot bug fails the testStateMachine case for that bug',
      'without a test runner, testStateMachine rejects with the name of the failed test case',
    ],
  },
  {
    step: 'Expect the warning of a new cluster',
    file: 'test/unit/node/store-location.test.ts',
    titles: ["a node logs its store's warnings, and fails with RAFT_LOCKED when it loses the lock"],
  },
]
