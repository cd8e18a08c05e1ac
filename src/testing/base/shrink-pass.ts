// A single shrinking pass, which tries removing each chunk of a list in turn. All shrinking is built from these passes.

interface ShrinkPassOptions<Item> {
  readonly items: readonly Item[]
  /** Number of chunks to split the list into. Removal of each chunk is tried once. */
  readonly divisor: number
  /** Whether the run still fails with only the kept items. */
  readonly failsWith: (kept: readonly Item[]) => Promise<boolean>
}

/** Returns the remaining items. Tries the last chunk first, because late items are the least likely to matter. */
export async function shrinkPass<Item>({
  items,
  divisor,
  failsWith,
}: ShrinkPassOptions<Item>): Promise<readonly Item[]> {
  const size = Math.max(1, Math.ceil(items.length / divisor))
  let kept = items.map((item, at) => ({ item, at }))
  for (let end = items.length; end > 0; end -= size) {
    const rest = kept.filter(({ at }) => at < end - size || at >= end)
    if (rest.length < kept.length && (await failsWith(rest.map(({ item }) => item)))) kept = rest
  }
  return kept.map(({ item }) => item)
}
