// Fixes the fast-check seed, so that a property test's result depends only on the code. Use
// `FAST_CHECK_SEED=7 npm test` to try other inputs.
import fc from 'fast-check'

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(process.env.FAST_CHECK_SEED ?? 1) })
