// The library's fuzz targets, one per parser.
import { withCorpus } from './harness/corpus.js'
import type { FuzzTarget } from './harness/target.js'
import { ADMIN_TARGETS } from './library/admin.js'
import { CERTIFICATE_TARGETS } from './library/certificates.js'
import { HISTORY_TARGETS } from './library/histories.js'
import { LEVEL_TARGETS } from './library/level-files.js'
import { LEVEL_RECORD_TARGETS } from './library/level-records.js'
import { LOG_TARGETS } from './library/log.js'
import { RECORDING_TARGETS } from './library/recordings.js'
import { SNAPSHOT_TARGETS } from './library/snapshots.js'
import { STORE_TARGETS } from './library/stores.js'
import { WIRE_TARGETS } from './library/wire.js'

export const TARGETS: readonly FuzzTarget[] = withCorpus(new URL('../corpus/', import.meta.url), [
  ...WIRE_TARGETS,
  ...CERTIFICATE_TARGETS,
  ...LOG_TARGETS,
  ...SNAPSHOT_TARGETS,
  ...STORE_TARGETS,
  ...LEVEL_RECORD_TARGETS,
  ...LEVEL_TARGETS,
  ...RECORDING_TARGETS,
  ...HISTORY_TARGETS,
  ...ADMIN_TARGETS,
])
