// Divides the cluster's combined version among the parts of a combined state machine. The members agree only on that
// sum, so a part may rise only as far as every program with that sum supports it. This assumes that a later program
// lowers no part's version.
import { memberPartsOf } from '../node/replicated/member-parts.js'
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

  /** Whether every part's newest version is active. That is the usual case, in which a write needs no arithmetic. */
  get isComplete(): boolean {
    for (const part of this.#parts) if (part.version < part.newestVersion) return false
    return true
  }

  /** The combined version that this program asks for. It leaves out the upgrades that wait for the baseline. */
  get wantedVersion(): number {
    return this.sumOf(this.#nextVersionOf)
  }

  /** Whether some part asks for a newer version than its active one. */
  get isUpgradePending(): boolean {
    return this.#parts.some((part) => part.version < this.#nextVersionOf(part))
  }

  /**
   * Returns the combined version that this program accepts for a new cluster. It counts the baseline without a request
   * in the log, unless `maxVersion` forbids that.
   */
  initialVersion(maxVersion: number): number {
    const withBaseline = (versionOf: VersionOf): number => this.sumOf(this.#withBaseline(versionOf))
    if (maxVersion < withBaseline(() => FIRST_VERSION)) return Math.min(this.wantedVersion, maxVersion)
    return Math.min(withBaseline(wantedVersionOf), maxVersion)
  }

  /** Returns the combined version at which every part gets the version that it wants, if the cluster has `version`. */
  neededAt(version: number): number {
    return this.sumOf(this.#wantedVersionsAt(version))
  }

  /**
   * Returns the version of each part by which a command is applied that is proposed while the cluster has `version`.
   * It is 0 for a new part that some member may lack. Parts in use rise together, once `version` covers them all; only
   * the library's part rises to its baseline before them.
   */
  versionsAt(version: number): VersionOf {
    if (this.isComplete) return activeVersionOf
    const wantedOf = this.#wantedVersionsAt(version)
    if (version >= this.sumOf(wantedOf)) return wantedOf
    const library = this.#library
    if (library === null) return activeVersionOf
    // The sum doesn't show which part a member lacks, so each part is held back by the whole shortfall. That counts the
    // newest versions, because another member's program may want one that this program doesn't.
    const highestOf: VersionOf = (part) => (part === library.part ? wantedOf(part) : part.newestVersion)
    const shortfall = this.sumOf(highestOf) - version
    const unused = version - this.sumOf((part) => part.versionInForce)
    return (part) => {
      const proven = Math.max(part.version, highestOf(part) - shortfall)
      if (part !== library.part) return part.isNew ? firstVersionOf(part, proven) : part.version
      if (proven < FIRST_VERSION) return proven
      return Math.max(proven, Math.min(library.baselineVersion, part.versionInForce + unused))
    }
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

  /** Whether the library's part has yet to request its baseline. */
  get #isBelowBaseline(): boolean {
    return this.#library !== null && this.#library.part.wantedVersion < this.#library.baselineVersion
  }

  readonly #nextVersionOf: VersionOf = (part) =>
    this.#isBelowBaseline && part !== this.#library?.part ? part.versionInForce : part.wantedVersion

  #wantedVersionsAt(version: number): VersionOf {
    // A higher version than this program asks for is that of a new cluster, which has counted the baseline.
    return this.#isBelowBaseline && version > this.wantedVersion ? this.#withBaseline(wantedVersionOf) : wantedVersionOf
  }

  #withBaseline(versionOf: VersionOf): VersionOf {
    const library = this.#library
    return (part) => (part === library?.part ? library.baselineVersion : versionOf(part))
  }
}

/**
 * Returns the version at which a new part starts while a later one is postponed. A nested combined state machine starts
 * at the first, because under a higher one it would refuse the commands of those parts that the number doesn't cover.
 */
function firstVersionOf(part: Part, provenVersion: number): number {
  return memberPartsOf(part.machine) === undefined ? provenVersion : Math.min(FIRST_VERSION, provenVersion)
}

function activeVersionOf(part: Part): number {
  return part.version
}

function wantedVersionOf(part: Part): number {
  return part.wantedVersion
}
