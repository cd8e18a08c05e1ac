// Divides the cluster's combined version among the parts of a combined state machine. The members agree only on that
// sum, so a part may rise only as far as every program with that sum supports it. This assumes that a later program
// lowers no part's version.
import type { Adoption } from './adoption.js'
import type { Part } from './part.js'

/** The version of a cluster that has activated nothing. */
export const FIRST_VERSION = 1

/** The part that holds the state of `helios-raft/cluster`. */
export interface LibraryPart {
  readonly part: Part
  /** A version that every member supports. The part reaches it before any other part is upgraded. */
  readonly baselineVersion: number
}

type VersionOf = (part: Part) => number

export class VersionOrder {
  readonly #parts: readonly Part[]
  readonly #adoption: Adoption | null
  readonly #library: LibraryPart | null

  constructor(parts: readonly Part[], adoption: Adoption | null, library: LibraryPart | null) {
    this.#parts = parts
    this.#adoption = adoption
    this.#library = library
  }

  /** The combined version that this program wants for a new cluster whose members all run it. */
  get initialVersion(): number {
    return this.wantedAt(Number.POSITIVE_INFINITY)
  }

  /** Whether every part's newest version is active. That is the usual case, in which a write needs no arithmetic. */
  get isComplete(): boolean {
    for (const part of this.#parts) if (part.version < part.newestVersion) return false
    return true
  }

  /** Whether some part wants a newer version than its active one. */
  get isUpgradePending(): boolean {
    const wantedOf = this.#wantedVersions(FIRST_VERSION)
    return this.#parts.some((part) => part.version < wantedOf(part))
  }

  /** Returns the combined version that this program wants while the cluster has `version`. */
  wantedAt(version: number): number {
    return this.sumOf(this.#wantedVersions(version))
  }

  /**
   * Returns the version of each part by which a command is applied that is proposed while the cluster has `version`.
   * It is 0 for a new part that some member may lack.
   */
  versionsAt(version: number): VersionOf {
    if (this.isComplete) return activeVersionOf
    const wantedOf = this.#wantedVersions(version)
    const shortfall = Math.max(0, this.sumOf(wantedOf) - version)
    // Up to the adopted version, the numbers aren't sums.
    if (shortfall > 0 && this.#adoption !== null) return activeVersionOf
    // The sum doesn't show which part a member lacks, so each part is held back by the whole shortfall.
    return (part) => Math.max(part.version, wantedOf(part) - shortfall, this.#baselineShareOf(part, version))
  }

  /** Returns the combined version, given each part's. */
  sumOf(versionOf: VersionOf): number {
    const adoption = this.#adoption
    let sum = adoption === null ? FIRST_VERSION : 0
    for (const part of this.#parts) {
      sum += part === adoption?.part ? Math.max(adoption.version, versionOf(part)) : versionOf(part)
    }
    return sum
  }

  #wantedVersions(version: number): VersionOf {
    const library = this.#library
    if (library === null || library.part.wantedVersion >= library.baselineVersion) return wantedVersionOf
    const beforeBaseline: VersionOf = (part) => (part === library.part ? part.wantedVersion : part.versionInForce)
    if (version <= this.sumOf(beforeBaseline)) return beforeBaseline
    // A new cluster counts the baseline without a request in the log.
    return (part) => (part === library.part ? library.baselineVersion : part.wantedVersion)
  }

  /** Returns what `version` leaves for the library's part, up to its baseline; 0 for any other part. */
  #baselineShareOf(part: Part, version: number): number {
    if (part !== this.#library?.part) return 0
    const unused = version - this.sumOf((each) => each.versionInForce)
    return Math.min(this.#library.baselineVersion, part.versionInForce + unused)
  }
}

function activeVersionOf(part: Part): number {
  return part.version
}

function wantedVersionOf(part: Part): number {
  return part.wantedVersion
}
