// The seed of randomized tests, so that a result depends only on the code. `FAST_CHECK_SEED=7 npm test` tries other
// inputs. Pass it to `testStateMachine` and `testLogStore`, which otherwise choose a random one.
export const SEED: number = Number(process.env['FAST_CHECK_SEED'] ?? 1)
