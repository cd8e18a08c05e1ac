// The node and cluster identity kept in a store: how it is created and updated, and how to distinguish two stores, or
// two incarnations of a node on one store.
import type { Hello } from '../../codec/hello.js'
import type { Clock } from '../../interfaces/clock.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import type { Configuration, NodeId } from '../../core/types.js'
import { isSameMembers, votersOf } from '../../core/membership-change.js'
import { RaftError } from '../../errors.js'
import type { FixedOptions } from '../options/options.js'

/** Number of leading hex digits in a store id that hold its creation time (wall clock, ms). */
const TIME_DIGITS = 12

/** Builds a store id from the creation time followed by random digits. */
export function makeStoreId(wallMs: number, random: string): string {
  return Math.floor(wallMs).toString(16).padStart(TIME_DIGITS, '0') + random.slice(0, 32 - TIME_DIGITS)
}

/**
 * Returns the number of this incarnation, which distinguishes its forwards and reads from those of earlier ones. It
 * also increases when a new store replaces a lost one, even though the new store's boot count restarts at 1 (H66).
 */
export function bootNumber({ storeId, bootCount }: StoreIdentity): number {
  return storeCreatedAt({ storeId }) + bootCount
}

/**
 * Returns the next boot count: at least one more than the last, and at least the store's age in seconds. With a plain
 * counter, a rolled-back disk would reuse a number, and the leader would answer its forwards with the responses meant
 * for the lost incarnation (H131). Seconds fit into 32 bits, which may be all that a store keeps.
 */
export function nextBootCount(identity: Pick<StoreIdentity, 'storeId' | 'bootCount'>, wallMs: number): number {
  const madeAtMs = storeCreatedAt(identity)
  const ageSeconds = madeAtMs === 0 ? 0 : Math.floor((wallMs - madeAtMs) / 1_000)
  return Math.max(identity.bootCount + 1, ageSeconds)
}

/**
 * Returns a token that distinguishes this process from a clone with the same boot count. It consists of both clock
 * readings: the monotonic one has sub-microsecond resolution, and unlike random bytes they keep simulations
 * deterministic.
 */
export function makeIncarnationToken(clock: Clock): Uint8Array {
  return new Uint8Array(Float64Array.of(clock.wallTime(), clock.now()).buffer)
}

/** Returns the incarnation token in a hello as a comparable string; '' if there is none. */
export function runOf({ auth }: Pick<Hello, 'auth'>): string {
  return auth?.join() ?? ''
}

/** Returns the store's creation time in ms since the Unix epoch; 0 if its id doesn't encode one. */
export function storeCreatedAt({ storeId }: Pick<StoreIdentity, 'storeId'>): number {
  const made = /^[0-9a-f]{12}/.exec(storeId)
  return made === null ? 0 : Number.parseInt(made[0], 16)
}

/** Returns 128 random bits in hex. A wiped disk must get a different id regardless of the clock and the seed. */
export function randomId(): string {
  const bytes = globalThis.crypto.getRandomValues(new Uint8Array(16))
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

const OFFSET_BASIS = 0xcbf29ce484222325n
const PRIME = 0x100000001b3n
const MASK = 0xffffffffffffffffn

/**
 * Hashes a bootstrap list with 64-bit FNV-1a, in hex; '' for no list. The hash distinguishes lists but doesn't protect
 * against forgery. It covers only the sorted ids and suffrages: with addresses included, a node that binds 0.0.0.0
 * would disagree with its peers.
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
 * Sent instead of the bootstrap digest in the hello of a node that has quarantined its corrupt data and is waiting to
 * be added. It differs from every real digest, so a node of any release that is waiting to bootstrap refuses the
 * sender. Members have no digest, so they accept it.
 */
export const LOST_DATA = 'lost-data'

/** What `identityAtStart` needs from the store. */
interface StoredIdentity {
  readonly identity: StoreIdentity | null
  /** The active configuration according to the snapshot and log; null if the store doesn't belong to a member yet. */
  readonly configuration: Configuration | null
}

/**
 * Returns the bootstrapping node, which creates the cluster once all are present: the listed voter with the smallest
 * id.
 */
export function bootstrapNodeOf({ members }: Pick<Configuration, 'members'>): NodeId {
  return votersOf(members).toSorted()[0] ?? ''
}

/**
 * Whether the bootstrapping node still has to add the listed members: it is the only voter, and never recorded the
 * bootstrap as complete.
 */
export function isStillBootstrapping(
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
 * Returns the identity for this boot: the stored one with its boot count raised, or a new one. Once a store knows its
 * cluster, it has no bootstrap digest, whatever list is given.
 * @throws RaftError RAFT_IDENTITY when the options name a different cluster from the store's, or a different list from
 * the one that it is bootstrapping with
 */
export function identityAtStart(
  options: FixedOptions,
  { identity, configuration }: StoredIdentity,
  makeId: () => string = randomId,
): StoreIdentity {
  const { id: nodeId, bootstrap, clusterId: given } = options
  const digest = bootstrapDigest(bootstrap)
  // A joining node has no cluster id until it joins. The one in its options is only what it expects from peers.
  const clusterId = bootstrap === null ? '' : (given ?? digest)
  const isInitialMember = bootstrap !== null && bootstrapNodeOf(bootstrap) === nodeId
  if (identity === null) {
    const storeId = makeStoreId(options.clock.wallTime(), makeId())
    const begins = { clusterId, nonce: isInitialMember ? makeId() : '', storeId, bootCount: 1, leasePromiseMs: 0 }
    return { ...begins, nodeId, bootstrapDigest: digest }
  }
  checkOwner(identity, options)
  const bootCount = nextBootCount(identity, options.clock.wallTime())
  const storedDigest = identity.bootstrapDigest ?? ''
  if (isStillBootstrapping(identity, configuration, bootstrap)) {
    if (digest !== storedDigest) throw bootstrapError(options, storedDigest, digest)
    return { ...identity, nodeId, bootCount }
  }
  // A store that persists only the required fields has dropped the digest, so the bootstrapping node's nonce may be
  // just an offer.
  const isOffer = isInitialMember && identity.bootstrapDigest === undefined
  const isFounded = configuration !== null || (nonceOf(identity) !== '' && !isOffer)
  if (isFounded) return { ...identity, nodeId, bootCount, bootstrapDigest: '' }
  // Bootstrap hasn't begun, so the list may still change and make another member the bootstrapping node. A nonce that
  // may have been adopted is never offered again, or two clusters would look like one (H120).
  const offered = isOffer ? '' : identity.nonce
  const nonce = isInitialMember ? offered || makeId() : ''
  return { ...identity, nodeId, clusterId, nonce, bootCount, bootstrapDigest: digest }
}

function checkOwner(identity: StoreIdentity, { id, clusterId }: FixedOptions): void {
  // The stored votes belong to the other node. With two directories swapped, one id could vote twice in a term (H19).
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

/**
 * Returns the bootstrap nonce of a node's cluster; '' if it has none. A node that still has a bootstrap digest may
 * offer a nonce, but has no cluster yet.
 */
export function nonceOf({ nonce, bootstrapDigest }: Pick<StoreIdentity, 'nonce' | 'bootstrapDigest'>): string {
  return (bootstrapDigest ?? '') === '' ? nonce : ''
}

function bootstrapError(options: FixedOptions, stored: string, given: string): RaftError {
  const inOptions = given === '' ? 'the options have none' : `the list in the options has digest ${given}`
  return identityError(
    `the store of '${options.id}' is creating a cluster from a bootstrap list with digest ${stored}, and ${inOptions}: give the list that it ` +
      'began with until all its members have joined',
  )
}

export function identityError(message: string): RaftError {
  return new RaftError('RAFT_IDENTITY', message)
}
