// Translates between the deprecated and the current names in the `helios-raft` API, so that the rest of the code uses
// only the current ones.
//
// When a status is read, the deprecated field wins. The status may come from an older release, which sets only that
// field, or from an older program that copied a status and changed only that field.

interface CurrentStatus {
  readonly bootstrapId?: string | undefined
  readonly faultTolerance?: number | null | undefined
}

interface FormerStatus {
  readonly foundingId: string
  readonly lossesBorne?: number | null | undefined
}

/**
 * Adds the deprecated field names to a status. Modifies it in place, because `status()` is called too often to copy its
 * result.
 */
export function addDeprecatedStatus<Status extends CurrentStatus>(status: Status): Status & FormerStatus {
  const former = status as { -readonly [Name in keyof FormerStatus]?: FormerStatus[Name] }
  former.foundingId = status.bootstrapId ?? ''
  if (status.faultTolerance !== undefined) former.lossesBorne = status.faultTolerance
  return status as Status & FormerStatus
}

export function bootstrapIdOf(status: CurrentStatus & Partial<FormerStatus>): string {
  return status.foundingId ?? status.bootstrapId ?? ''
}

export function faultToleranceOf(status: CurrentStatus & Partial<FormerStatus>): number | null {
  return status.lossesBorne === undefined ? (status.faultTolerance ?? null) : status.lossesBorne
}

export function withDeprecatedFinding<Finding extends { readonly fix: string }>(
  finding: Finding,
): Finding & { readonly mend: string } {
  return { ...finding, mend: finding.fix }
}
