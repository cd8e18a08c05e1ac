// The commands stored in the log and their results, as plain data with no behaviour. Keys are byte strings (latin1, one
// character per byte), so that they can contain any byte and still be used as Map keys (H103). Commands contain no
// clock readings from clients or followers: relative times stay relative until apply adds the entry's timestamp (H74).
import type { TypedReply } from '../lua/lua-values.js'
import type { ByteString } from './byte-string.js'
import type { KvQuery } from './queries.js'

/** An expiry time in ms: either relative to the entry's timestamp, or absolute since the Unix epoch. */
export type ExpiryTime = { readonly inMs: number } | { readonly atMs: number }

/** The expiry option of a SET: `null` removes the key's expiry, and `keep` preserves it. */
export type SetExpiry = ExpiryTime | 'keep' | null

/**
 * The condition under which a SET takes effect. `{ index }` requires that the key still has that modification index.
 */
export type SetCondition = 'always' | 'absent' | 'present' | { readonly index: number }

/** The condition under which an EXPIRE takes effect, corresponding to Redis's NX, XX, GT and LT options. */
export type ExpireCondition = 'always' | 'absent' | 'present' | 'greater' | 'less' | 'presentGreater' | 'presentLess'

export interface SetCommand {
  readonly type: 'set'
  readonly key: ByteString
  readonly value: Uint8Array
  readonly condition: SetCondition
  readonly expiry: SetExpiry
  /** Whether to return the previous value instead of OK or nil. */
  readonly returnPrevious: boolean
}

export interface ExpireCommand {
  readonly type: 'expire'
  readonly key: ByteString
  readonly time: ExpiryTime
  readonly condition: ExpireCondition
}

/** The write of a request with an Idempotency-Key. The digest detects a different request that reuses the same key. */
export interface OnceCommand {
  readonly type: 'once'
  /** Digest of the request, 32 bytes. */
  readonly digest: Uint8Array
  readonly command: SetCommand | DeleteCommand
}

export interface DeleteCommand {
  readonly type: 'delete'
  readonly keys: readonly ByteString[]
}

/** Appends to a value. */
interface AppendCommand {
  readonly type: 'append'
  readonly key: ByteString
  readonly value: Uint8Array
  /**
   * Maximum length of the resulting value. Carries the proposing node's limit, so that all nodes reach the same
   * decision.
   */
  readonly maxBytes: number
}

interface RenameCommand {
  readonly type: 'rename'
  readonly key: ByteString
  readonly to: ByteString
  /** Whether an existing `to` may be overwritten. If not, the result is 1 or 0 instead of OK. */
  readonly replace: boolean
}

interface CopyCommand {
  readonly type: 'copy'
  readonly key: ByteString
  readonly to: ByteString
  /** The destination database. */
  readonly database: number
  readonly replace: boolean
}

/** A self-contained command, independent of the database it runs in. */
export type SimpleCommand = PlainCommand | CommandOfVersion3

/** The commands that scripts may also call. `tick` only advances log time. */
export type PlainCommand =
  | CommandOfVersion2
  | SetCommand
  | ExpireCommand
  | DeleteCommand
  | { readonly type: 'increment'; readonly key: ByteString; readonly by: bigint }
  | { readonly type: 'persist'; readonly key: ByteString }
  | { readonly type: 'setMany'; readonly pairs: Pairs }
  | { readonly type: 'flush' }
  | { readonly type: 'tick' }

type Pairs = readonly (readonly [key: ByteString, value: Uint8Array])[]

/** Commands added in version 2 of the state machine. They include queries, because a transaction may contain reads. */
export type CommandOfVersion2 =
  | AppendCommand
  | RenameCommand
  | CopyCommand
  | { readonly type: 'incrementFloat'; readonly key: ByteString; readonly by: ByteString }
  /** Returns the value and deletes the key. */
  | { readonly type: 'take'; readonly key: ByteString }
  /** Returns the value and changes its expiry. */
  | { readonly type: 'renew'; readonly key: ByteString; readonly expiry: ExpiryTime | null }
  /** Sets all keys, or none if any of them exists. */
  | { readonly type: 'setManyAbsent'; readonly pairs: Pairs }
  | { readonly type: 'flushAll' }
  | KvQuery

/**
 * A Lua script with its arguments. It carries its source, so that any node can run it regardless of its script cache.
 */
export interface ScriptCommand {
  readonly type: 'script'
  readonly text: Uint8Array
  readonly keys: readonly ByteString[]
  readonly values: readonly Uint8Array[]
  /** Permissions for the script's commands, as decided by the proposing node. */
  readonly mayWrite: boolean
  readonly mayFlush: boolean
  /** False if memory was full when the script was proposed. */
  readonly mayGrow: boolean
  /**
   * Size to which the script may grow the data, or 0 for no limit. Set by the proposing node, so that all nodes reach
   * the same decision.
   */
  readonly maxDataBytes: number
  /** Maximum length of a value produced by APPEND. */
  readonly maxValueBytes: number
}

/** Commands added in version 3, which introduced scripts. */
export type CommandOfVersion3 =
  | ScriptCommand
  /** Caches a script on all nodes under the hash of its source. The cache is not part of the data. */
  | { readonly type: 'learnScript'; readonly text: Uint8Array }
  | { readonly type: 'forgetScripts' }

/** Runs a command in a database other than 0. */
export interface WithinCommand {
  readonly type: 'within'
  readonly database: number
  readonly command: SimpleCommand
}

/** A key and the version at which a client watched it. */
export interface WatchedKey {
  readonly database: number
  readonly key: ByteString
  /** The key's modification index, or 0 if the key didn't exist. */
  readonly index: number
}

/** Runs all commands, or none if a watched key has changed. */
export interface TransactionCommand {
  readonly type: 'transaction'
  readonly watched: readonly WatchedKey[]
  readonly commands: readonly (SimpleCommand | WithinCommand)[]
}

/** Any command that the log may contain. */
export type KvCommand = OnceCommand | SimpleCommand | WithinCommand | TransactionCommand

/**
 * The latest state machine version. Version 4 adds no commands; it changes the semantics of scripts (lua/edition.ts).
 */
export const NEWEST_VERSION = 4

const SINCE_VERSION_1: ReadonlySet<KvCommand['type']> = new Set([
  'once',
  'set',
  'delete',
  'increment',
  'expire',
  'persist',
  'setMany',
  'flush',
  'tick',
] as const)

const SINCE_VERSION_3: ReadonlySet<KvCommand['type']> = new Set(['script', 'learnScript', 'forgetScripts'] as const)

/**
 * Returns the version that must be in effect before the command may be appended. A node on an older release would halt
 * permanently at that entry.
 */
export function versionOf(command: KvCommand): number {
  if (command.type === 'within') return Math.max(2, versionOf(command.command))
  if (command.type === 'transaction') return Math.max(2, ...new Set(command.commands.map(versionOf)))
  return SINCE_VERSION_1.has(command.type) ? 1 : SINCE_VERSION_3.has(command.type) ? 3 : 2
}

const QUERIES: ReadonlySet<KvCommand['type']> = new Set([
  'get',
  'getMany',
  'exists',
  'length',
  'expiry',
  'size',
  'keys',
  'scan',
] as const)

/** Returns whether the command is read-only. */
export function isQuery(command: SimpleCommand): command is KvQuery {
  return QUERIES.has(command.type)
}

const NON_ADDITIONS: ReadonlySet<KvCommand['type']> = new Set([
  'delete',
  'take',
  'flush',
  'flushAll',
  'expire',
  'persist',
  'renew',
  'tick',
  'forgetScripts',
] as const)

/** Returns whether the command may make the data larger. Such commands are refused while the disks are nearly full. */
export function addsData(command: KvCommand): boolean {
  if (command.type === 'within' || command.type === 'once') return addsData(command.command)
  if (command.type === 'transaction') return command.commands.some(addsData)
  if (command.type === 'script') return command.mayWrite
  return !NON_ADDITIONS.has(command.type) && !isQuery(command)
}

/**
 * The reason why an applied command changed nothing. It is a value rather than an exception, because replicas must
 * agree on it (H75).
 */
type KvFailure =
  'notInteger' | 'overflow' | 'expiryOutOfRange' | 'notFloat' | 'notFinite' | 'noSuchKey' | 'tooLong' | 'answersTooLong'

/** The result of a command. `null` is Redis's nil. Numbers outside the safe integer range are 64-bit bigints. */
export type KvResult =
  | 'OK'
  | null
  | number
  | bigint
  | Uint8Array
  | { readonly failure: KvFailure }
  | OnceResult
  | KvText
  /** Returned by scripts, since version 4. */
  | TypedReply<KvResult>
  /** Returned by transactions and multi-key queries. */
  | readonly KvResult[]

/** A Redis status or error reply, in Latin-1. */
export type KvText = { readonly status: ByteString } | { readonly error: ByteString }

/**
 * The result of an idempotent request, which is also returned to retries. It is kept short, because it is stored for a
 * day.
 */
export interface OnceResult {
  readonly digest: Uint8Array
  /** For a SET that would return the previous value, `OK` means that there was one. */
  readonly result: 'OK' | null | number | { readonly failure: KvFailure }
}

/** Upper bound on expiry times, about 142,000 years. It keeps the sum of two of them a safe integer. */
export const MAX_EXPIRY_MS = 2 ** 52
/** The most distant time that a command may give, so that adding log time can't exceed MAX_EXPIRY_MS. */
export const MAX_EXPIRY_AMOUNT_MS: number = MAX_EXPIRY_MS / 2

export interface KvFailed {
  readonly failure: KvFailure
}

/** Returns whether a result is a failure of the command itself. */
export function isFailure(result: KvResult): result is KvFailed {
  return typeof result === 'object' && result !== null && 'failure' in result
}

/** Returns whether a result is a status or error text rather than data. */
export function isText(result: KvResult): result is KvText {
  return typeof result === 'object' && result !== null && ('status' in result || 'error' in result)
}

/** Returns whether a result has a RESP3-only type. */
export function isTyped(result: KvResult): result is TypedReply<KvResult> {
  return typeof result === 'object' && result !== null && 'form' in result
}

/** Returns whether a result comes from a `once` command. */
export function isOnceResult(result: KvResult): result is OnceResult {
  return typeof result === 'object' && result !== null && 'digest' in result
}
