// Atlas KV's fuzz targets, one per parser. `npm run fuzz` passes this list to the library's fuzzer.
import { withCorpus } from '../../../../../test/fuzz/dist/harness/corpus.js'
import type { FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'
import { REQUEST_TARGETS } from './requests.js'
import { RESP_TARGETS } from './resp.js'
import { SCRIPT_TARGETS } from './scripts.js'
import { SETTING_TARGETS } from './settings.js'
import { STATE_TARGETS } from './state.js'
import { ARGUMENT_TARGETS } from './arguments.js'

export const TARGETS: readonly FuzzTarget[] = withCorpus(new URL('../corpus/', import.meta.url), [
  ...RESP_TARGETS,
  ...SCRIPT_TARGETS,
  ...STATE_TARGETS,
  ...ARGUMENT_TARGETS,
  ...REQUEST_TARGETS,
  ...SETTING_TARGETS,
])
