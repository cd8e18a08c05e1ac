// How each metric is made: its registry, its labels.
import type { OpenMetricsContentType, Registry } from 'prom-client'

export type AnyRegistry = Registry | Registry<OpenMetricsContentType>
export type Labels = Readonly<Record<string, string>>

/** Labels that a metric of this library may have besides the user's. */
export const OWN_LABELS: readonly string[] = ['node', 'peer', 'origin', 'stage', 'code', 'consistency', 'reason', 'le']

/** What all metrics of a registry have in common. */
export interface Shape {
  readonly name: string
  readonly help: string
  readonly labelNames: string[]
  readonly registers: AnyRegistry[]
}
