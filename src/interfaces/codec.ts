// The interface for encoding and decoding commands.

/**
 * The command type when a program specifies none. The default codec accepts any plain value, and only the state machine
 * knows its type, so this is `any`, as with `JSON.parse`.
 */
// oxlint-disable-next-line typescript/no-explicit-any
export type AnyCommand = any

/** Encodes values to bytes and decodes them. Must behave identically on every node. */
export interface Codec<T> {
  /** Encodes a value for the log. May throw for an unsupported value. */
  readonly encode: (value: T) => Uint8Array
  /** Decodes a value. A node passes a copy that fills its buffer, from offset 0, so `decode` may keep or change it. */
  readonly decode: (data: Uint8Array) => T
}
