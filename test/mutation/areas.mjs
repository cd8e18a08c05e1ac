// The code that `npm run mutation` mutates, and the tests that run against the mutants. Tests of whole nodes and the simulator are
// excluded: they would kill more mutants, but take hours. `--smoke` mutates only the small file `smoke`.

export const AREAS = {
  core: {
    mutate: ['src/core/**/*.ts', '!src/core/{index,types,messages,event}.ts'],
    smoke: 'src/core/quorum.ts',
    judges: ['test/unit/core/**/*.test.ts', 'test/paper/**/*.test.ts', 'test/scenarios/**/*.test.ts'],
    leftOut: [
      'test/**/*.long.test.ts',
      'test/unit/core/{schedules,disk-rollback-runs}.test.ts',
      'test/scenarios/parity.test.ts',
      'test/scenarios/{faults,storage}/*.test.ts',
      'test/scenarios/**/nodes.test.ts',
      'test/scenarios/replication/proposals.test.ts',
    ],
  },
  state: {
    mutate: ['src/cluster/state/**/*.ts'],
    smoke: 'src/cluster/state/rate-ranks.ts',
    judges: ['test/unit/cluster/state/**/*.test.ts', 'test/unit/bullmq/{limits,random-commands}.test.ts'],
    leftOut: ['test/**/*.long.test.ts'],
  },
}
