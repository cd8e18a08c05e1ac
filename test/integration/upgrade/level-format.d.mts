import type { UpgradeRun } from './run.mjs'

export function upgradeLevelFormat(options: {
  readonly directory: string
  /** The folder of a built release whose LevelState has only format 1. */
  readonly earlier: string
}): Promise<Pick<UpgradeRun, 'writes' | 'lost' | 'doubled'> & { readonly problems: readonly string[] }>
