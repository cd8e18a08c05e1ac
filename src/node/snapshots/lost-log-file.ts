// Reports that another program has destroyed the log's current file, and has its entries saved in a snapshot if the
// store can't save them. The node keeps running: one logrotate rule hits every member, and a node that stopped now
// could not start again.
import type { NodeStorePlace } from '../../interfaces/node-log-options.js'
import type { FixedOptions } from '../options/options.js'
import { reportMistake } from '../platform/fallback-logger.js'
import type { Snapshotter } from './snapshotter.js'

export function watchLogFile({ id, logger, logStore }: FixedOptions, snapshotter: Snapshotter): void {
  const place: NodeStorePlace | undefined = logStore.storePlace
  if (place === undefined || !('onFileLost' in place)) return
  place.onFileLost = (file, lostIndex = 0) => {
    const rescue =
      lostIndex === 0
        ? 'The node is saving its entries by a flush of LevelDB'
        : `The node can start again only once it has a snapshot of index ${lostIndex}, so keep it running until it has taken that`
    reportMistake(
      logger,
      { node: id, file },
      `Another program deleted, rotated or truncated the current log file. ${rescue}. Take a backup, and exclude the data directory from logrotate and cleanup jobs`,
    )
    snapshotter.cover(lostIndex)
  }
}
