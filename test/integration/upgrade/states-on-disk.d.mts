import type { UpgradeRun } from './run.mjs'

interface Options {
  readonly directory: string
  /** The folder of a built release that has no states on disk. */
  readonly earlier: string
}

/** The failures of an upgrade run other than lost writes, as descriptions. */
interface Problems {
  readonly problems: readonly string[]
}

export function upgradeToDisk(options: Options): Promise<Omit<UpgradeRun, 'longestGapMs'> & Problems>

export function upgradeStatesToDisk(options: Options): Promise<Pick<UpgradeRun, 'writes' | 'lost'> & Problems>
