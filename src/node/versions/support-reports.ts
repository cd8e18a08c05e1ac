// Tells the leader what each member's program supports, wherever that differs from the configuration: a newer version,
// its states without commands of their own, or its parts. The leader records the last two in the configuration. Reported
// versions only explain who holds an upgrade back; the core asks for itself before it raises the version. A report is
// repeated until the configuration agrees with it, so a lost or outdated one is corrected. A member whose metadata has no
// space for its states without commands keeps reporting them to every peer. That list also carries the member's
// consents to a new format of a state (see `format-consents.ts`).
import { findMember, MAX_METADATA_LENGTH, peersOf } from '../../core/configuration.js'
import { withMemberTag } from '../../core/member-tags.js'
import type { Message, SupportReport } from '../../core/messages.js'
import { stateVersionOf } from '../../core/state-version.js'
import type { Configuration, MemberTag, NodeId } from '../../core/types.js'
import type { Channels } from '../channels/channels.js'
import { changedListTags } from '../options/list-tags.js'
import { hasOverflowed, LIST_TAGS, type Lists } from '../options/member-tags.js'
import { coreSettings } from '../options/settings.js'
import type { StateVersionStatus } from '../reporting/version-status.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { memberReport } from './member-report.js'

/** A report expires after this many election timeouts. */
const EXPIRY_TIMEOUTS = 2

const NO_SPACE_FOR_TAG =
  `A member's metadata has no space for a tag about its program, so a command that its program lacks could stop it: ` +
  'shorten the metadata, or raise limits.commandBytes'

const NO_SPACE_FOR_CONSENT =
  "This member's metadata has no space for a tag, without which ttlMs has no effect in the `execute` of a LevelState: " +
  'shorten the metadata, or raise limits.commandBytes'

interface Received {
  readonly at: number
  readonly version: number
  /** Undefined if the member has only answered the core's request for its version. */
  readonly lists: Lists | undefined
}

export class SupportReports {
  readonly #runtime: NodeRuntime
  readonly #channels: Pick<Channels, 'connect'>
  /** The lists that this node reports. They include its parts only once some member needs them. */
  #lists: Lists
  /** Leader only: the latest report of each peer. */
  readonly #received = new Map<NodeId, Received>()
  /** The states without commands that each peer with the overflow tag last reported. */
  readonly #overflows = new Map<NodeId, readonly string[]>()
  /** The configuration that was last compared with the reports; null if they have changed since. */
  #compared: Configuration | null = null
  /** Cached, because a state machine may read the status to compute its `wantedVersion`. */
  #wantedVersion = 0
  #isListingParts = false
  #hasTags = false
  #hasReplayed = false
  #nextReportAt = Number.NEGATIVE_INFINITY
  /** Since when an upgrade has been held back, as checked once per heartbeat interval; null if none is. */
  #heldBackSince: number | null = null

  constructor(runtime: NodeRuntime, channels: Pick<Channels, 'connect'>) {
    const { disks, lists, memberParts } = runtime.options.stateMachine
    this.#runtime = runtime
    this.#channels = channels
    this.#lists = { ...lists, parts: '' }
    if (disks !== null) {
      disks.ownCommands.membersWithout = (name) => this.#membersWithout(name)
      disks.formatConsents.membersWithout = (consent) => this.#membersWithoutConsent(consent)
    }
    if (memberParts !== undefined) memberParts.ofPeers = () => this.#partsOfPeers()
  }

  get status(): StateVersionStatus {
    const { options, state } = this.#runtime
    const { version, newestVersion } = options.stateMachine
    const heldBackBy = this.#heldBackBy()
    const status = { inForce: version, newest: newestVersion, parts: this.#partVersions(), heldBackBy }
    return heldBackBy.length === 0 ? status : { ...status, heldBackMs: state.now - (this.#heldBackSince ?? state.now) }
  }

  /** Records what a message says about its sender's program. Returns true for a `supportReport`, which it consumes. */
  intercepts(from: NodeId, message: Message): boolean {
    const isReport = message.type === 'supportReport'
    if (!isReport && message.type !== 'stateVersionResponse') return false
    const { state, clock, configuration } = this.#runtime
    if (isReport && hasOverflowed(findMember(configuration, from))) {
      this.#overflows.set(from, message.withoutCommands.split(','))
    }
    if (state.role !== 'leader' || message.term !== state.currentTerm || !state.progress.has(from)) return isReport
    const lists = isReport ? message : this.#current(from)?.lists
    this.#received.set(from, { at: clock.now(), version: message.version, lists })
    if (!isReport) return false
    this.#compared = null
    this.#runtime.wake()
    return true
  }

  /** Called at the end of each turn, with the version that the state machine last requested. */
  endTurn(wantedVersion: number): void {
    const { state, configuration } = this.#runtime
    this.#wantedVersion = wantedVersion
    const isUnchanged = this.#compared === (state.role === 'leader' ? configuration : null) && !this.#hasTags
    if (configuration === null || (isUnchanged && this.#hasReplayed && state.now < this.#nextReportAt)) return
    this.#hasReplayed = state.lastApplied > 0 && state.lastApplied >= state.commitIndex && state.leaderId !== null
    if (this.#lists.parts === '') this.#listPartsIfNeeded(configuration)
    this.#listConsents(configuration)
    for (const id of this.#overflows.keys()) {
      if (!hasOverflowed(findMember(configuration, id))) this.#overflows.delete(id)
    }
    if (state.leaderId !== null && state.now >= this.#nextReportAt) this.#report(state.leaderId, configuration)
    if (state.role === 'leader') {
      if (configuration !== this.#compared) this.#compare(configuration)
      return
    }
    if (this.#received.size > 0) this.#received.clear()
    this.#compared = null
    this.#requestTags([])
  }

  /** Listing the parts reads their `wantedVersion`, which may read the status. That inner status lists none. */
  #partVersions(): StateVersionStatus['parts'] {
    if (this.#isListingParts) return []
    this.#isListingParts = true
    try {
      return this.#runtime.options.stateMachine.partVersions
    } finally {
      this.#isListingParts = false
    }
  }

  get #ownReport(): SupportReport {
    const { state, settings } = this.#runtime
    return memberReport(state.currentTerm, Math.min(this.#wantedVersion, settings.maxVersion), this.#lists)
  }

  get #entryBytes(): number | undefined {
    return coreSettings(this.#runtime.settings.values, this.#wantedVersion).entryBytes
  }

  /** One member's list asks for those of the others, because an older program can't tell that they are needed. */
  #listPartsIfNeeded(configuration: Configuration): void {
    const { options } = this.#runtime
    const { memberParts } = options.stateMachine
    if (memberParts === undefined || configuration.members.length === 1) return
    const isAsked = configuration.members.some(({ metadata }) => metadata?.[LIST_TAGS.parts] !== undefined)
    // During the replay after a restart, parts seem unused that aren't.
    if (!isAsked && !(this.#hasReplayed && memberParts.isNeeded(stateVersionOf(configuration)))) return
    const { lists } = options.stateMachine
    if (lists.parts.length > MAX_METADATA_LENGTH) return
    this.#lists = lists
    this.#compared = null
  }

  #listConsents(configuration: Configuration): void {
    const { options, settings } = this.#runtime
    const { disks } = options.stateMachine
    if (disks === null) return
    const peers = peersOf(configuration, options.id)
    const isAsked = (consent: string): boolean => peers.some((id) => hasConsent(configuration, id, consent))
    const mayConsent = peers.length > 0 && settings.maxVersion === Number.POSITIVE_INFINITY
    const consents = mayConsent ? disks.formatConsents.list(isAsked) : []
    const names = disks.ownCommands.names(false)
    const tag = { id: options.id, key: LIST_TAGS.withoutCommands, value: [...names, ...consents].join() }
    // The overflow tag would make the other members refuse the states' commands.
    const fits = consents.length === 0 || withMemberTag(configuration, tag, this.#entryBytes) !== null
    if (!fits) this.#runtime.report('warn', NO_SPACE_FOR_CONSENT, { tag: tag.key }, 'consent')
    const withoutCommands = fits ? tag.value : names.join()
    if (withoutCommands === this.#lists.withoutCommands) return
    this.#lists = { ...this.#lists, withoutCommands }
    this.#compared = null
  }

  #report(leaderId: NodeId, configuration: Configuration): void {
    const { state, options, settings } = this.#runtime
    this.#nextReportAt = state.now + settings.heartbeatIntervalMs
    this.#heldBackSince = this.#heldBackBy().length === 0 ? null : (this.#heldBackSince ?? state.now)
    const report = this.#ownReport
    if (hasOverflowed(findMember(configuration, options.id))) {
      for (const id of peersOf(configuration, options.id)) {
        this.#channels.connect(id)
        this.#runtime.send(id, report)
      }
    } else if (state.role !== 'leader') {
      const isNewer = report.version > stateVersionOf(configuration)
      if (isNewer || this.#changedTags(configuration, options.id, report).length > 0) {
        this.#runtime.send(leaderId, report)
      }
    }
  }

  /** Leader only: asks the core to record the reports that differ from the configuration. */
  #compare(configuration: Configuration): void {
    const { state, options } = this.#runtime
    this.#compared = configuration
    for (const id of this.#received.keys()) if (!state.progress.has(id)) this.#received.delete(id)
    const tags = configuration.members.flatMap(({ id }) => {
      const lists = id === options.id ? this.#lists : this.#current(id)?.lists
      return lists === undefined ? [] : this.#changedTags(configuration, id, lists)
    })
    for (const tag of tags) {
      if (withMemberTag(configuration, tag, this.#entryBytes) !== null) continue
      this.#runtime.report('warn', NO_SPACE_FOR_TAG, { member: tag.id, tag: tag.key }, `tag ${tag.id}`)
    }
    this.#requestTags(tags)
  }

  #changedTags(configuration: Configuration, id: NodeId, { withoutCommands, parts }: Lists): readonly MemberTag[] {
    return changedListTags(configuration, { id, withoutCommands, parts }, this.#entryBytes)
  }

  #requestTags(memberTags: readonly MemberTag[]): void {
    const { settings } = this.#runtime
    if (memberTags.length === 0 && !this.#hasTags) return
    this.#hasTags = memberTags.length > 0
    this.#runtime.push({ type: 'reconfigure', ...coreSettings(settings.values, this.#wantedVersion), memberTags })
  }

  #heldBackBy(): readonly NodeId[] {
    const { disks } = this.#runtime.options.stateMachine
    const withoutCommands = disks?.ownCommands.names(true).flatMap((name) => this.#membersWithout(name)) ?? []
    return [...new Set([...this.#membersBehind(), ...withoutCommands])].sort()
  }

  /** Leader only: if some member accepts a newer version than the configured one, returns the members that don't. */
  #membersBehind(): readonly NodeId[] {
    const { state, configuration, options } = this.#runtime
    if (state.role !== 'leader' || configuration === null) return []
    const versionOf = (id: NodeId): number => (id === options.id ? this.#ownReport : this.#current(id))?.version ?? 0
    const behind = configuration.members.filter(({ id }) => versionOf(id) <= stateVersionOf(configuration))
    return behind.length === configuration.members.length ? [] : behind.map(({ id }) => id)
  }

  #membersWithout(name: string): readonly NodeId[] {
    const { configuration, options } = this.#runtime
    if (configuration === null) return []
    return peersOf(configuration, options.id).filter((id) =>
      hasOverflowed(findMember(configuration, id))
        ? (this.#overflows.get(id)?.includes(name) ?? true)
        : listOf(configuration, id, LIST_TAGS.withoutCommands).includes(name),
    )
  }

  #membersWithoutConsent(consent: string): readonly NodeId[] | null {
    const { configuration, options, settings } = this.#runtime
    if (configuration === null) return null
    const peers = peersOf(configuration, options.id).filter((id) => !hasConsent(configuration, id, consent))
    return settings.maxVersion === Number.POSITIVE_INFINITY ? peers : [options.id, ...peers].sort()
  }

  #partsOfPeers(): readonly (readonly string[])[] {
    const { configuration, options } = this.#runtime
    if (configuration === null) return [[]]
    return peersOf(configuration, options.id).map((id) => listOf(configuration, id, LIST_TAGS.parts))
  }

  #current(id: NodeId): Received | undefined {
    const { clock, settings } = this.#runtime
    const received = this.#received.get(id)
    const isFresh = received !== undefined && clock.now() - received.at < EXPIRY_TIMEOUTS * settings.electionTimeoutMs
    return isFresh ? received : undefined
  }
}

function hasConsent(configuration: Configuration, id: NodeId, consent: string): boolean {
  return listOf(configuration, id, LIST_TAGS.withoutCommands).includes(consent)
}

function listOf(configuration: Configuration, id: NodeId, key: string): readonly string[] {
  return findMember(configuration, id)?.metadata?.[key]?.split(',') ?? []
}
