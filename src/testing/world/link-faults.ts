// What the links of a simulated network do to messages.

/** What every link does to messages. */
export interface LinkFaults {
  /** Fraction of messages that are lost. */
  readonly lossRatio: number
  /**
   * Fraction of messages with entries that are lost in addition: leaders come to power but replicate to few (figure 8).
   */
  readonly bulkLossRatio: number
  /** Fraction of messages that arrive twice. */
  readonly duplicateRatio: number
  readonly latencyMs: readonly [min: number, max: number]
  /** Fraction of messages that take up to `straggleMs` longer: old packets that come back. */
  readonly straggleRatio: number
  readonly straggleMs: number
  /** Fraction of ANSWERS that straggle in addition, so that they meet a later term (H4, H24, H115). @defaultValue 0 */
  readonly answerStraggleRatio?: number
  /** As with TCP, messages on one link don't overtake each other. Stragglers and second copies still do. */
  readonly keepsOrder: boolean
  /** Fraction of messages that arrive damaged: the receiver can't read the frame, and ends the connection (H91). */
  readonly damageRatio?: number
}

/** A network without faults, in one data centre. */
export const CALM_LINKS: LinkFaults = Object.freeze({
  lossRatio: 0,
  bulkLossRatio: 0,
  duplicateRatio: 0,
  latencyMs: Object.freeze([0.2, 2] as const),
  straggleRatio: 0,
  straggleMs: 0,
  keepsOrder: true,
})

/**
 * What became of the address of a node, for nodes that dial it: nobody answers there (`silent`), its name doesn't
 * resolve (`unknown`), or another node answers there (`taken`).
 */
export type AddressTrouble = 'silent' | 'unknown' | 'taken'
