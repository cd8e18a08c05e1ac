// Which files of a log `npm run crash -- --damage` damages, by the names of the stores.

export interface DamageTarget {
  /** In the words of the table. */
  readonly name: string
  /** Matches the path in the directory of the storage. */
  readonly path: RegExp
  /** Decided by file name: newer files have higher names. */
  readonly which: 'newest' | 'oldest'
  /** A file with no more than that was preallocated, and doesn't count. */
  readonly headerBytes?: number
  /** What is done to it, by the names in `DAMAGES`. @defaultValue everything that makes a difference there */
  readonly damages?: readonly string[]
}

/** For files other than the one where the log ends. */
const SOME = [
  'deleted',
  'emptied',
  'replaced by an older copy',
  'a sector in the middle zeroed',
  'a bit turned in the middle',
]

const SEGMENT = /^wal\/\d+\.wal$/

export const DAMAGE_TARGETS: { readonly [store: string]: readonly DamageTarget[] } = Object.freeze({
  level: [
    { name: 'the journal', path: /^log\/\d+\.log$/, which: 'newest' },
    { name: 'a table', path: /^log\/\d+\.ldb$/, which: 'newest', damages: SOME },
    { name: 'the manifest', path: /^log\/MANIFEST-\d+$/, which: 'newest', damages: SOME },
    { name: '`CURRENT`', path: /^log\/CURRENT$/, which: 'newest', damages: SOME },
    { name: '`reached`', path: /^log\/reached$/, which: 'newest', damages: SOME },
  ],
  wal: [
    { name: 'the newest segment', path: SEGMENT, which: 'newest', headerBytes: 32 },
    { name: 'an older segment', path: SEGMENT, which: 'oldest', headerBytes: 32, damages: SOME },
    { name: '`reached`', path: /^wal\/reached$/, which: 'newest', damages: SOME },
  ],
})
