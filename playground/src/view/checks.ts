// The descriptions of the simulator's checks, by name. The build takes them from the tables in the docs.
declare const CHECKS: Readonly<Record<string, string>>

/** Returns the description of a check, or null if it isn't listed. */
export function ruleOf(check: string | null): string | null {
  return check !== null && Object.hasOwn(CHECKS, check) ? (CHECKS[check] as string) : null
}
