// Reads the `version` of a state machine or of a part, once for each object. A class may keep a count under that name,
// and a cluster whose version followed the count would refuse every new instance of the class.
import { processWide } from '../../base/process-wide.js'

/** The version of a state machine that declares none. */
const FIRST_VERSION = 1

const declaredVersions = processWide('declared-versions', () => new WeakMap<object, number>())

/** Returns the newest version that a state machine supports. Call it before the object gets a command or a snapshot. */
export function declaredVersionOf(machine: { readonly version?: number | undefined }): number {
  const version = declaredVersions.get(machine) ?? machine.version ?? FIRST_VERSION
  declaredVersions.set(machine, version)
  return version
}
