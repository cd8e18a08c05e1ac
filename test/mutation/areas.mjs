// The code that `npm run mutation` mutates, and the tests that run against the mutants. Tests of whole nodes and the simulator are
// excluded: they would kill more mutants, but take hours.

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
