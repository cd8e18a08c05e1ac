// How a value becomes the bytes of a command, and back.

/**
 * The command type when a program specifies none. The default codec accepts any plain value, and only the state machine
 * knows its type, so this is `any`, as with `JSON.parse`.
 */
// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type AnyCommand = any

/** Turns values into bytes and back, the same on every node. */
export interface Codec<T> {
  /** The bytes that go into the log. May throw for a value that it can't encode. */
  readonly encode: (value: T) => Uint8Array
  /** Must not keep a view of `data`. */
  readonly decode: (data: Uint8Array) => T
}
