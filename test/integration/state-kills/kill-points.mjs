// The moments at which `npm run crash -- --state-kills` kills a node, and what the run must do to bring each about.

/**
 * @typedef {object} KillPoint
 * @property {string} name
 * @property {'timer' | 'load' | 'backup' | 'transfer'} cause - what leads to it: the run's own timer, the clients'
 * commands, a backup, or the snapshot that a lagging node receives
 * @property {boolean} [recursAtStart] - whether the next start restores the snapshot again, and so reaches it too
 */

/** @type {readonly KillPoint[]} */
export const KILL_POINTS = [
  { name: 'random', cause: 'timer' },
  { name: 'before-commit', cause: 'load' },
  { name: 'within-commit', cause: 'load' },
  { name: 'after-commit', cause: 'load' },
  { name: 'between-commits', cause: 'load' },
  { name: 'before-checkpoint', cause: 'load' },
  { name: 'after-checkpoint', cause: 'load' },
  { name: 'writing-snapshot', cause: 'backup' },
  { name: 'receiving-snapshot', cause: 'transfer' },
  { name: 'before-restore', cause: 'transfer', recursAtStart: true },
  { name: 'within-restore', cause: 'transfer', recursAtStart: true },
  { name: 'after-restore', cause: 'transfer', recursAtStart: true },
  { name: 'within-restore-commit', cause: 'transfer' },
  { name: 'between-restore-commits', cause: 'transfer' },
  { name: 'after-restore-commit', cause: 'transfer' },
]
