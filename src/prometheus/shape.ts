// Shared types and reserved label names for defining metrics.
import type { OpenMetricsContentType, Registry } from 'prom-client'

export type AnyRegistry = Registry | Registry<OpenMetricsContentType>
export type Labels = Readonly<Record<string, string>>

/** Labels that a metric of this library may have besides the user's. */
export const OWN_LABELS: readonly string[] = ['node', 'peer', 'origin', 'stage', 'code', 'consistency', 'reason', 'le']

/** The prom-client configuration common to all metric types. */
export interface Shape {
  readonly name: string
  readonly help: string
  readonly labelNames: string[]
  readonly registers: AnyRegistry[]
}

/** The parts of a node that its status doesn't describe. They are filled in after the node is attached. */
export interface NodeParts {
  readonly transport?: object
  readonly stateMachine?: { readonly digest?: unknown }
}
