// Deprecated aliases for renamed parts of `helios-raft/testing`. The alias `SimulatedCluster.look` is a method, so it
// is defined in its class instead.

export function withDeprecatedReport<Report extends { readonly warnings: readonly string[] }>(
  report: Report,
): Report & { readonly doubts: readonly string[] } {
  return { ...report, doubts: report.warnings }
}
