// Turns what the clients of a finished scenario have counted into its result.

/** @param cluster - a `Cluster` after `finish` */
export function resultOfCluster({ writes, lost, doubled, wrongResults, longestGapMs }, otherProblems = []) {
  const problems = [...otherProblems]
  if (lost > 0) problems.push(`${lost} acknowledged writes were lost`)
  if (doubled > 0) problems.push(`${doubled} writes were applied twice`)
  if (wrongResults > 0) problems.push(`${wrongResults} writes got another write's result`)
  return { figures: { writes, lost, doubled, wrongResults, longestGapMs }, problems }
}

/** @param fleet - `AppProcesses` that are still running */
export async function resultOfFleet(fleet, otherProblems = []) {
  const lost = await fleet.lost()
  const { writes, refusals, longestPauseMs, warnings } = fleet
  const differences = warnings.filter((line) => line.includes('different states'))
  const problems = [...otherProblems, ...new Set(refusals), ...differences]
  if (lost > 0) problems.push(`${lost} acknowledged writes were lost`)
  return { figures: { writes, lost, refused: refusals.length, longestGapMs: longestPauseMs }, problems }
}
