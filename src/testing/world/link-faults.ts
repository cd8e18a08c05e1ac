// The fault settings of the links in a simulated network.

/** Loss, duplication and delay settings, applied to every link. */
export interface LinkFaults {
  /** Fraction of messages that are lost. */
  readonly lossRatio: number
  /**
   * Additional loss ratio for messages with entries, so that leaders get elected but replicate to few peers (figure 8).
   */
  readonly bulkLossRatio: number
  /** Fraction of messages that arrive twice. */
  readonly duplicateRatio: number
  readonly latencyMs: readonly [min: number, max: number]
  /** Fraction of messages delayed by up to `straggleMs` more, simulating stale packets that resurface. */
  readonly straggleRatio: number
  readonly straggleMs: number
  /**
   * Fraction of responses that get a long extra delay, so that they arrive in a later term (H4, H24, H115). Used only
   * if it exceeds `straggleRatio`.
   * @defaultValue 0
   */
  readonly answerStraggleRatio?: number
  /**
   * Whether a link preserves message order, as TCP does. Duplicates, and messages delayed by `straggleRatio`, can still
   * arrive out of order.
   */
  readonly keepsOrder: boolean
  /**
   * Fraction of messages that arrive corrupted. The receiver can't decode the frame, and closes the connection (H91).
   */
  readonly damageRatio?: number
}

/** A network without faults, in one data centre. */
export const HEALTHY_LINKS: LinkFaults = Object.freeze({
  lossRatio: 0,
  bulkLossRatio: 0,
  duplicateRatio: 0,
  latencyMs: Object.freeze([0.2, 2] as const),
  straggleRatio: 0,
  straggleMs: 0,
  keepsOrder: true,
})

/**
 * A fault of a node's address, as seen by nodes that dial it: nothing answers (`silent`), the name doesn't resolve
 * (`unknown`), or another node answers (`taken`).
 */
export type AddressFault = 'silent' | 'unknown' | 'taken'
