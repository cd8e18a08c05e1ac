import type { UpgradeRun } from '../upgrade/run.mjs'

interface Outcome extends UpgradeRun {
  /** The final state of each process. */
  readonly summaries: readonly { readonly bonus?: number }[]
}

export function serviceLife(options: { readonly directory: string }): Promise<Outcome>

export function recipe(options: { readonly directory: string; readonly filled: number }): Promise<Outcome>
