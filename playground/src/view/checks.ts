// The descriptions of the simulator's checks, by name. The build takes them from docs/reference/checks.md.
declare const CHECKS: Readonly<Record<string, string>>

/** Null for a check that isn't listed. */
export function ruleOf(check: string | null): string | null {
  return check !== null && Object.hasOwn(CHECKS, check) ? (CHECKS[check] as string) : null
}
