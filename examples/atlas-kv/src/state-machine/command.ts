// What goes into the log and what comes out of it: plain data, no behaviour. Keys are byte strings (one character per
// byte, latin1), so that they may hold any byte and work as keys of a Map (H103). There is no clock reading of a client
// or follower in it: relative times stay relative until apply adds the entry's timestamp (H74).
import type { TypedAnswer } from '../lua/lua-values.js'
import type { ByteString } from './byte-string.js'
import type { KvQuery } from './queries.js'

/** When a value goes away: relative to the entry's timestamp or at a time since 1970, both in ms. */
export type ExpiryTime = { readonly inMs: number } | { readonly atMs: number }

/** `null` removes an expiry, `keep` leaves the one that the key has. */
export type SetExpiry = ExpiryTime | 'keep' | null

/** When a SET takes effect; `{ index }` is the modification index that the key must still have. */
export type SetCondition = 'always' | 'absent' | 'present' | { readonly index: number }

/** When an EXPIRE takes effect, like the options NX, XX, GT and LT of Redis. */
export type ExpireCondition = 'always' | 'absent' | 'present' | 'greater' | 'less' | 'presentGreater' | 'presentLess'

export interface SetCommand {
  readonly type: 'set'
  readonly key: ByteString
  readonly value: Uint8Array
  readonly condition: SetCondition
  readonly expiry: SetExpiry
  /** Answer with the previous value instead of OK or nil. */
  readonly returnPrevious: boolean
}

export interface ExpireCommand {
  readonly type: 'expire'
  readonly key: ByteString
  readonly time: ExpiryTime
  readonly condition: ExpireCondition
}

/** The write of a request with an Idempotency-Key, with a digest that reveals another request under the same key. */
export interface OnceCommand {
  readonly type: 'once'
  /** 32 bytes. */
  readonly digest: Uint8Array
  readonly command: SetCommand | DeleteCommand
}

export interface DeleteCommand {
  readonly type: 'delete'
  readonly keys: readonly ByteString[]
}

/** Adds to the end of a value. */
interface AppendCommand {
  readonly type: 'append'
  readonly key: ByteString
  readonly value: Uint8Array
  /** Longest value that may come of it: the limit of the node that proposes it, because all must decide alike. */
  readonly maxBytes: number
}

interface RenameCommand {
  readonly type: 'rename'
  readonly key: ByteString
  readonly to: ByteString
  /** Whether `to` may exist. If not, the answer is 1 or 0 instead of OK. */
  readonly replace: boolean
}

interface CopyCommand {
  readonly type: 'copy'
  readonly key: ByteString
  readonly to: ByteString
  /** Where `to` is. */
  readonly database: number
  readonly replace: boolean
}

/** A self-contained command, independent of the database it runs in. */
export type SimpleCommand = PlainCommand | CommandOfVersion3

/** What scripts may call, too. `tick` only lets log time pass. */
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

/** What the first version of the state machine doesn't know. Queries are among them, because a transaction may read. */
export type CommandOfVersion2 =
  | AppendCommand
  | RenameCommand
  | CopyCommand
  | { readonly type: 'incrementFloat'; readonly key: ByteString; readonly by: ByteString }
  /** Answers with the value, and deletes it. */
  | { readonly type: 'take'; readonly key: ByteString }
  /** Answers with the value, and changes when it expires. */
  | { readonly type: 'renew'; readonly key: ByteString; readonly expiry: ExpiryTime | null }
  /** All of them or, if one of the keys exists, none. */
  | { readonly type: 'setManyAbsent'; readonly pairs: Pairs }
  | { readonly type: 'flushAll' }
  | KvQuery

/** A Lua script with its arguments. It carries its text, so that a node can run it whatever it has seen before. */
export interface ScriptCommand {
  readonly type: 'script'
  readonly text: Uint8Array
  readonly keys: readonly ByteString[]
  readonly values: readonly Uint8Array[]
  /** What its commands may do, as decided by the proposing node. */
  readonly mayWrite: boolean
  readonly mayFlush: boolean
  /** False when there was no memory left. */
  readonly mayGrow: boolean
  /** How large it may make the data, as known to the proposing node: all nodes must decide alike. 0 for no limit. */
  readonly maxDataBytes: number
  /** Longest value that APPEND may make. */
  readonly maxValueBytes: number
}

/** Commands added together with scripts. */
export type CommandOfVersion3 =
  | ScriptCommand
  /** Makes a script known to all nodes by the hash of its text. It is not part of the data. */
  | { readonly type: 'learnScript'; readonly text: Uint8Array }
  | { readonly type: 'forgetScripts' }

/** In a database other than 0. */
export interface WithinCommand {
  readonly type: 'within'
  readonly database: number
  readonly command: SimpleCommand
}

/** A key as somebody has seen it. */
export interface WatchedKey {
  readonly database: number
  readonly key: ByteString
  /** Its modification index; 0 if there was no such key. */
  readonly index: number
}

/** Runs all commands, or none if a watched key has changed. */
export interface TransactionCommand {
  readonly type: 'transaction'
  readonly watched: readonly WatchedKey[]
  readonly commands: readonly (SimpleCommand | WithinCommand)[]
}

/** Everything that the log may hold. */
export type KvCommand = OnceCommand | SimpleCommand | WithinCommand | TransactionCommand

/** Of the state machine. Version 4 has no new commands: it runs scripts by other rules (lua/edition.ts). */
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

/** The version that must be in force before the command may enter the log: a node of an older release stops for good at it. */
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

/** Whether it only reads. */
export function isQuery(command: SimpleCommand): command is KvQuery {
  return QUERIES.has(command.type)
}

/** Why a command that was applied changed nothing. A value, not an exception: replicas must agree on it (H75). */
type KvFailure =
  | 'notInteger'
  | 'overflow'
  | 'expiryOutOfRange'
  | 'notFloat'
  | 'notFinite'
  | 'noSuchKey'
  | 'tooLong'
  | 'answersTooLong'

/** `null` is Redis's nil. Numbers outside the safe integers come as bigint, within 64 bits. */
export type KvResult =
  | 'OK'
  | null
  | number
  | bigint
  | Uint8Array
  | { readonly failure: KvFailure }
  | OnceResult
  | KvText
  /** Of a script, since version 4. */
  | TypedAnswer<KvResult>
  /** Of a transaction, and of queries for many keys. */
  | readonly KvResult[]

/** What Redis shows as a status, or as an error. Latin-1. */
export type KvText = { readonly status: ByteString } | { readonly error: ByteString }

/** The answer of the request that ran; a repeated request gets it, too. Short, because it is kept for a day. */
export interface OnceResult {
  readonly digest: Uint8Array
  /** Where SET would return the previous value, `OK` says that there was one. */
  readonly result: 'OK' | null | number | { readonly failure: KvFailure }
}

/** Expiries are below it, so that the sum of two is a safe integer; about 142,000 years. */
export const MAX_EXPIRY_MS = 2 ** 52

export interface KvFailed {
  readonly failure: KvFailure
}

/** Whether a result is a failure of the command itself. */
export function isFailure(result: KvResult): result is KvFailed {
  return typeof result === 'object' && result !== null && 'failure' in result
}

/** Whether it is a status or error text rather than data. */
export function isText(result: KvResult): result is KvText {
  return typeof result === 'object' && result !== null && ('status' in result || 'error' in result)
}

/** Whether it is of a type that only RESP3 has. */
export function isTyped(result: KvResult): result is TypedAnswer<KvResult> {
  return typeof result === 'object' && result !== null && 'form' in result
}

/** Whether it is the result of a `once`. */
export function isOnceResult(result: KvResult): result is OnceResult {
  return typeof result === 'object' && result !== null && 'digest' in result
}
