// Shrinks a failing input for as long as it still reproduces the same failure.

/**
 * Limits on shrink attempts and total time. The time limit is needed because the failure may be that every attempt is
 * slow.
 */
const MAX_TRIALS = 2_000
const MAX_MS = 10_000
const MAX_LINES = 200

/** @param isSame - checks whether a smaller input reproduces the same failure */
export async function shrinkInput(
  input: Uint8Array,
  isSame: (smaller: Uint8Array) => Promise<boolean>,
): Promise<Uint8Array> {
  let smallest = input
  let trials = 0
  const endsAt = performance.now() + MAX_MS
  const hasBudget = (): boolean => trials < MAX_TRIALS && performance.now() < endsAt
  const replaces = async (smaller: Uint8Array): Promise<boolean> => {
    trials += 1
    if (!(await isSame(smaller))) return false
    smallest = smaller
    return true
  }
  // For text inputs, remove whole lines first: a partial line would trigger a different failure.
  const lines = Buffer.from(smallest)
    .toString('latin1')
    .split(/(?<=\n)/)
  for (let at = 0; lines.length <= MAX_LINES && at < lines.length;) {
    const without = Buffer.from(lines.toSpliced(at, 1).join(''), 'latin1')
    if (await replaces(without)) lines.splice(at, 1)
    else at += 1
  }
  for (let piece = Math.ceil(smallest.length / 2); piece >= 1; piece = piece === 1 ? 0 : Math.ceil(piece / 2)) {
    for (let at = 0; at < smallest.length && hasBudget();) {
      const without = Buffer.concat([smallest.subarray(0, at), smallest.subarray(at + piece)])
      if (!(await replaces(without))) at += piece
    }
  }
  for (let at = 0; at < smallest.length && hasBudget(); at++) {
    if (smallest[at] === 0) continue
    const zeroed = new Uint8Array(smallest)
    zeroed[at] = 0
    await replaces(zeroed)
  }
  return smallest
}
