// Computes how many more voters may fail. The status, `diagnose`, the status page and the metrics all use this one
// calculation.

/**
 * Returns how many more voters may fail before the majority is lost; negative if it is lost already.
 * @param voters - the incoming or the outgoing voters of a configuration
 * @param counts - whether a voter counts as available
 */
export function failureTolerance<Voter>(voters: readonly Voter[], counts: (voter: Voter) => boolean): number {
  return voters.filter(counts).length - (Math.floor(voters.length / 2) + 1)
}

/**
 * Returns the half of a joint configuration that tolerates fewer failures, since both need a majority (§6). `outgoing`
 * is empty outside joint consensus.
 */
export function weakerHalf<Voter>(
  { incoming, outgoing }: { readonly incoming: readonly Voter[]; readonly outgoing: readonly Voter[] },
  counts: (voter: Voter) => boolean,
): readonly Voter[] {
  return outgoing.length > 0 && failureTolerance(outgoing, counts) < failureTolerance(incoming, counts)
    ? outgoing
    : incoming
}
