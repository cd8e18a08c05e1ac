// While the cluster waits to upgrade its state machine version, passes the versions that the members have announced to
// the core. The announcements come from `helios-raft/cluster`. A plain RaftNode has none, so as leader it waits until
// every member has reported its version directly.
import { stateVersionOf } from '../../core/state-version.js'
import type { AnnouncedVersion, Member } from '../../core/types.js'
import { coreSettings } from '../options/settings.js'
import type { NodeRuntime } from '../runtime/runtime.js'

export type AnnouncedSupport = Pick<AnnouncedVersion, 'version' | 'endedBoot'>

export class AnnouncedVersions {
  /** The boot number, which identifies the current run of this node's process. */
  readonly boot: number
  /**
   * Returns the newest state version, up to `wantedVersion`, that a member has announced; null if it announced none.
   */
  source: ((member: Member, wantedVersion: number) => AnnouncedSupport | null) | null = null
  readonly #runtime: NodeRuntime
  /** The announcements that were last passed to the core, as JSON. */
  #reported = '[]'

  constructor(runtime: NodeRuntime, boot: number) {
    this.#runtime = runtime
    this.boot = boot
  }

  get maxVersion(): number {
    return this.#runtime.settings.maxVersion
  }

  /** Passes the announcements to the core if they changed. Called after applying entries or installing a snapshot. */
  sync(wantedVersion: number): void {
    const { configuration, settings, state } = this.#runtime
    // A leader that is still applying entries of earlier terms may not yet know that a member has withdrawn its version
    // announcement.
    const isCurrent = state.role === 'leader' && state.lastApplied >= state.termFirstIndex
    const isPending = isCurrent && wantedVersion > stateVersionOf(configuration)
    if (this.source === null || (!isPending && this.#reported === '[]')) return
    const announcedVersions = (isPending ? (configuration?.members ?? []) : []).flatMap((member) => {
      const support = this.source?.(member, wantedVersion) ?? null
      return support === null ? [] : { id: member.id, addedAt: member.addedAt ?? 0, ...support }
    })
    const text = JSON.stringify(announcedVersions)
    if (text === this.#reported) return
    this.#reported = text
    this.#runtime.push({ type: 'reconfigure', ...coreSettings(settings.values, wantedVersion), announcedVersions })
  }
}
