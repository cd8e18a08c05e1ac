// The log files that `npm run crash -- --damage` targets, by store name.

export interface DamageTarget {
  /** The file's label in the table. */
  readonly name: string
  /** Matches the file's path relative to the storage directory. */
  readonly path: RegExp
  /** Which matching file to pick. Newer files have names that sort later. */
  readonly which: 'newest' | 'oldest'
  /** A file with no more content than this is only preallocated, and is skipped. */
  readonly headerBytes?: number
  /** The kinds of damage to apply, by their names in `DAMAGES`. @defaultValue all that apply to the file */
  readonly damages?: readonly string[]
}

/** The reduced set of damages for files that don't contain the end of the log. */
const BASIC_DAMAGES = [
  'deleted',
  'emptied',
  'replaced by an older copy',
  'a sector in the middle zeroed',
  'a bit turned in the middle',
]

const SEGMENT = /^wal\/\d+\.wal$/

const LEVEL_FILES: readonly DamageTarget[] = [
  { name: 'the journal', path: /^log\/\d+\.log$/, which: 'newest' },
  { name: 'a table', path: /^log\/\d+\.ldb$/, which: 'newest', damages: BASIC_DAMAGES },
  { name: 'the manifest', path: /^log\/MANIFEST-\d+$/, which: 'newest', damages: BASIC_DAMAGES },
  { name: '`CURRENT`', path: /^log\/CURRENT$/, which: 'newest', damages: BASIC_DAMAGES },
  { name: '`reached`', path: /^log\/reached$/, which: 'newest', damages: BASIC_DAMAGES },
]

export const DAMAGE_TARGETS: { readonly [store: string]: readonly DamageTarget[] } = Object.freeze({
  level: LEVEL_FILES,
  'level-unbatched': LEVEL_FILES,
  wal: [
    { name: 'the newest segment', path: SEGMENT, which: 'newest', headerBytes: 32 },
    { name: 'an older segment', path: SEGMENT, which: 'oldest', headerBytes: 32, damages: BASIC_DAMAGES },
    { name: '`reached`', path: /^wal\/reached$/, which: 'newest', damages: BASIC_DAMAGES },
  ],
})
