// How many more voters may fail: the one count that the status, `diagnose`, the page and the metrics report.

/**
 * How many more of these voters may fail before those that count are no longer a majority; negative if they already aren't.
 * @param voters - one half of a configuration
 */
export function failureTolerance<Voter>(voters: readonly Voter[], counts: (voter: Voter) => boolean): number {
  return voters.filter(counts).length - (Math.floor(voters.length / 2) + 1)
}

/** In a joint change both halves need a majority (§6); returns the one that tolerates fewer failures. `outgoing` is empty otherwise. */
export function weakerHalf<Voter>(
  { incoming, outgoing }: { readonly incoming: readonly Voter[]; readonly outgoing: readonly Voter[] },
  counts: (voter: Voter) => boolean,
): readonly Voter[] {
  return outgoing.length > 0 && failureTolerance(outgoing, counts) < failureTolerance(incoming, counts)
    ? outgoing
    : incoming
}
