// Computes which zone losses a set of voters survives, from the processes' true zones and independently of the code
// under test.
import type { Pod } from './pod.js'

export function zonesOf(pods: readonly Pod[]): readonly string[] {
  return [...new Set(pods.flatMap(({ tags }) => tags.zone ?? []))]
}

/** Returns whether the available voters outside `zone` are a majority of all voters. */
export function survivesZone(
  voters: readonly Pod[],
  zone: string,
  counts: (pod: Pod) => boolean = () => true,
): boolean {
  return voters.filter((pod) => pod.tags.zone !== zone && counts(pod)).length > voters.length / 2
}

export function majorityZoneOf(voters: readonly Pod[]): string | undefined {
  return zonesOf(voters).find((zone) => voters.filter(({ tags }) => tags.zone === zone).length > voters.length / 2)
}
