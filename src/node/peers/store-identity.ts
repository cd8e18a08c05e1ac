// What a store says about its node and its cluster: the identity that it holds or begins with, and how to tell apart two stores, or
// two runs of a node on one store.
import type { Hello } from '../../codec/hello.js'
import type { Clock } from '../../interfaces/clock.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import type { Configuration, NodeId } from '../../core/types.js'
import { isSameMembers, votersOf } from '../../core/membership-change.js'
import { RaftError } from '../../errors.js'
import type { FixedOptions } from '../options/options.js'

/** Hexadecimal digits of the wall clock, ms, that a store id begins with. */
const TIME_DIGITS = 12

/** A store id: the time at which the store was made, then random digits. */
export function makeStoreId(wallMs: number, random: string): string {
  return Math.floor(wallMs).toString(16).padStart(TIME_DIGITS, '0') + random.slice(0, 32 - TIME_DIGITS)
}

/**
 * The number of this run of the node, which distinguishes its forwards and reads from those of earlier runs. It also rises when a new store
 * replaces a lost one, although the boots of the new store are counted from 1 again (H66).
 */
export function bootNumber({ storeId, bootCount }: StoreIdentity): number {
  return madeAt({ storeId }) + bootCount
}

/**
 * The boot count of the next start: one more, and at least the age of the store in seconds. With a plain counter, a restored disk would
 * reuse a number, and its leader would answer its forwards as it answered those of the forgotten run (H131). Seconds fit into 32 bits,
 * which may be all that a store keeps.
 */
export function nextBootCount(identity: Pick<StoreIdentity, 'storeId' | 'bootCount'>, wallMs: number): number {
  const madeAtMs = madeAt(identity)
  const ageSeconds = madeAtMs === 0 ? 0 : Math.floor((wallMs - madeAtMs) / 1_000)
  return Math.max(identity.bootCount + 1, ageSeconds)
}

/**
 * What distinguishes this start from that of a copy of the store, which may have the same boot count: the readings of both clocks. The
 * monotonic one has fractions of a microsecond, and a simulation stays repeatable.
 */
export function makeRun(clock: Clock): Uint8Array {
  return new Uint8Array(Float64Array.of(clock.wallTime(), clock.now()).buffer)
}

/** The run that a hello names, to be compared; '' for none. */
export function runOf({ auth }: Pick<Hello, 'auth'>): string {
  return auth?.join() ?? ''
}

/** When the store was made, ms since 1970; 0 where its id does not say. */
export function madeAt({ storeId }: Pick<StoreIdentity, 'storeId'>): number {
  const made = /^[0-9a-f]{12}/.exec(storeId)
  return made === null ? 0 : Number.parseInt(made[0], 16)
}

/** 128 random bits. Only randomness is independent of clock and seed, and a wiped disk must get a different id. */
export function randomId(): string {
  const bytes = globalThis.crypto.getRandomValues(new Uint8Array(16))
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

const OFFSET_BASIS = 0xcbf29ce484222325n
const PRIME = 0x100000001b3n
const MASK = 0xffffffffffffffffn

/**
 * A short name for a bootstrap list: FNV-1a, 64 bits, in hexadecimal; '' for no list. It tells lists apart, but does not protect
 * against forgery. Only sorted ids and suffrages count: with addresses a node that binds 0.0.0.0 would differ from its peers.
 */
export function bootstrapDigest(bootstrap: Configuration | null): string {
  if (bootstrap === null) return ''
  const lines = bootstrap.members.map((member) => `${member.id} ${member.suffrage}\n`).sort()
  let hash = OFFSET_BASIS
  for (const character of lines.join('')) {
    // Ids and suffrages are ASCII.
    hash = ((hash ^ BigInt(character.charCodeAt(0))) * PRIME) & MASK
  }
  return hash.toString(16).padStart(16, '0')
}

/**
 * Replaces the list digest in the hello of a node that has set its damaged data aside and is waiting to be added. It differs from every
 * digest, so any node that is waiting to create a cluster refuses that node, in every release. Members have no digest, so they accept it.
 */
export const LOST_DATA = 'lost-data'

/** What `identityAtStart` needs from the store. */
interface StoredIdentity {
  readonly identity: StoreIdentity | null
  /** The configuration in force, according to the snapshot and log; null when the store does not belong to a member yet. */
  readonly configuration: Configuration | null
}

/** The node that creates the cluster when all are present: the listed voter with the smallest id. */
export function founderOf({ members }: Pick<Configuration, 'members'>): NodeId {
  return votersOf(members).toSorted()[0] ?? ''
}

/**
 * Whether the founder still has to add the listed members: it is alone, and was never told that the list is in force.
 */
export function isStillFounding(
  { bootstrapDigest: digest, nodeId }: StoreIdentity,
  configuration: Configuration | null,
  list: Configuration | null,
): boolean {
  if (digest === '' || digest === undefined || configuration === null) return false
  const { members, votersOutgoing } = configuration
  const voters = votersOf(members)
  if (voters.length !== 1 || voters[0] !== nodeId || votersOutgoing.length > 0) return false
  return bootstrapDigest(list) !== digest || list === null || !isSameMembers(members, list.members)
}

/**
 * The identity of this boot: the stored one or a new one, with the boot counter raised. A store that knows its cluster no longer has
 * the digest of a bootstrap list, and no list changes that.
 * @throws RaftError RAFT_IDENTITY when the options name a different cluster from the store's, or a different list from the one that it is
 * bootstrapping with
 */
export function identityAtStart(
  options: FixedOptions,
  { identity, configuration }: StoredIdentity,
  makeId: () => string = randomId,
): StoreIdentity {
  const { id: nodeId, bootstrap, clusterId: given } = options
  const digest = bootstrapDigest(bootstrap)
  // A joiner names no cluster before it has one: the cluster in its options is what it expects of others.
  const clusterId = bootstrap === null ? '' : (given ?? digest)
  const isFounder = bootstrap !== null && founderOf(bootstrap) === nodeId
  if (identity === null) {
    const storeId = makeStoreId(options.clock.wallTime(), makeId())
    const begins = { clusterId, nonce: isFounder ? makeId() : '', storeId, bootCount: 1, leasePromiseMs: 0 }
    return { ...begins, nodeId, bootstrapDigest: digest }
  }
  checkOwner(identity, options)
  const bootCount = nextBootCount(identity, options.clock.wallTime())
  const storedDigest = identity.bootstrapDigest ?? ''
  if (isStillFounding(identity, configuration, bootstrap)) {
    if (digest !== storedDigest) throw bootstrapError(options, storedDigest, digest)
    return { ...identity, nodeId, bootCount }
  }
  // A store that keeps only what every store must keep has lost the digest: the founder's nonce may then be no more than an offer.
  const isOffer = isFounder && identity.bootstrapDigest === undefined
  const isFounded = configuration !== null || (nonceOf(identity) !== '' && !isOffer)
  if (isFounded) return { ...identity, nodeId, bootCount, bootstrapDigest: '' }
  // Nothing has happened yet: another list may still be given, and make another member the founder. A nonce that may have been adopted is
  // not offered again, or two clusters would look like one (H120).
  const offered = isOffer ? '' : identity.nonce
  const nonce = isFounder ? offered || makeId() : ''
  return { ...identity, nodeId, clusterId, nonce, bootCount, bootstrapDigest: digest }
}

function checkOwner(identity: StoreIdentity, { id, clusterId }: FixedOptions): void {
  // Its votes belong to the other node: with two directories swapped, one id could vote twice in a term (H19).
  if (identity.nodeId !== undefined && identity.nodeId !== id) {
    throw identityError(
      `the store belongs to node '${identity.nodeId}' and the options say '${id}': use the directory of '${identity.nodeId}'`,
    )
  }
  if (clusterId === null || identity.clusterId === '' || clusterId === identity.clusterId) return
  throw identityError(
    `the store of '${id}' belongs to cluster '${identity.clusterId}' and the options say '${clusterId}': ` +
      'use the right directory, or leave clusterId out',
  )
}

/** The founding nonce of the cluster that a node belongs to; '' for none. A node that still has its list may offer one, but belongs to none yet. */
export function nonceOf({ nonce, bootstrapDigest }: Pick<StoreIdentity, 'nonce' | 'bootstrapDigest'>): string {
  return (bootstrapDigest ?? '') === '' ? nonce : ''
}

function bootstrapError(options: FixedOptions, stored: string, given: string): RaftError {
  const told = given === '' ? 'the options have none' : `the list in the options has digest ${given}`
  return identityError(
    `the store of '${options.id}' is creating a cluster from a bootstrap list with digest ${stored}, and ${told}: give the list that it ` +
      'began with until all its members have joined',
  )
}

export function identityError(message: string): RaftError {
  return new RaftError('RAFT_IDENTITY', message)
}
