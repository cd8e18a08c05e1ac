// Deprecated field names in atlasctl's JSON, which scripts and older nodes still use.
import type { RaftStatus } from 'helios-raft'

export type FaultToleranceFields = Pick<RaftStatus, 'faultTolerance' | 'lossesBorne'>

/** Returns the fault tolerance, falling back to the deprecated field that older nodes report. */
export function faultToleranceOf(status: FaultToleranceFields | null | undefined): number | null {
  const reported = status?.faultTolerance ?? status?.lossesBorne
  return typeof reported === 'number' ? reported : null
}

export function statusWithDeprecatedNames(status: { readonly faultTolerance: number | null }): object {
  return { ...status, lossesBorne: status.faultTolerance }
}

export function findingWithDeprecatedNames(finding: { readonly fix: string }): object {
  return { ...finding, mend: finding.fix }
}
