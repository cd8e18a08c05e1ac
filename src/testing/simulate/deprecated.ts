// The former names of `helios-raft/testing`. Only `SimulatedCluster.look` is elsewhere, because it is a method.

export function withDeprecatedReport<Report extends { readonly warnings: readonly string[] }>(
  report: Report,
): Report & { readonly doubts: readonly string[] } {
  return { ...report, doubts: report.warnings }
}
