// The code that `npm run mutation` can change, and the tests that judge it. Tests of whole nodes and the simulator judge nothing:
// they would notice more, and take hours.

export const AREAS = {
  core: {
    mutate: ['src/core/**/*.ts', '!src/core/{index,types,messages,event}.ts'],
    judges: ['test/unit/core/**/*.test.ts', 'test/paper/**/*.test.ts', 'test/scenarios/**/*.test.ts'],
    leftOut: [
      '**/*.long.test.ts',
      'test/unit/core/{schedules,disk-rollback-runs}.test.ts',
      'test/scenarios/parity.test.ts',
      'test/scenarios/**/nodes.test.ts',
      'test/scenarios/replication/proposals.test.ts',
    ],
  },
  state: {
    mutate: ['src/cluster/state/**/*.ts'],
    judges: ['test/unit/cluster/state/**/*.test.ts', 'test/unit/bullmq/{limits,random-commands}.test.ts'],
    leftOut: [],
  },
}
