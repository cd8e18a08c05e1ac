// The former names of `helios-raft`. They are translated here, so the rest of the code knows only the current ones.
//
// A status may come from an older release, which has only the former names, or from an older program that copied one and
// changed a field. So when it is read, the former name wins.

interface CurrentStatus {
  readonly bootstrapId?: string | undefined
  readonly faultTolerance?: number | null | undefined
}

interface FormerStatus {
  readonly foundingId: string
  readonly lossesBorne?: number | null | undefined
}

/** Adds the former names in place: `status()` is called too often to copy its result. */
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
