// Names of LevelDB's files. Each has a unique, increasing number and an extension for its kind.

export function journalName(number: number): string {
  return `${digits(number)}.log`
}

/** Returns the possible file names of a table. Earlier versions of LevelDB used the second. */
export function tableNames(number: number): readonly [string, string] {
  return [`${digits(number)}.ldb`, `${digits(number)}.sst`]
}

/** Returns the numbers of the journals among `names`, in ascending order. */
export function journalsAmong(names: Iterable<string>): readonly number[] {
  return [...names]
    .filter((name) => /^\d+\.log$/.test(name))
    .map((name) => Number.parseInt(name, 10))
    .sort((a, b) => a - b)
}

/**
 * A kept journal: a hard link to a LevelDB journal, or a copy of it, under a name that LevelDB ignores. See
 * `kept-journals.ts`.
 */
export interface KeptJournal {
  readonly number: number
  /** The database's highest sequence number when the link or copy was made. */
  readonly lastSequence: number
  readonly recordCount: number
}

export function keptJournalName({ number, lastSequence, recordCount }: KeptJournal): string {
  return `${digits(number)}-${lastSequence}-${recordCount}.kept`
}

/** Returns the backup links or copies of journals (kept journals) among `names`, oldest first. */
export function keptJournalsAmong(names: Iterable<string>): readonly KeptJournal[] {
  return [...names]
    .map((name) => /^(\d{6,})-(\d+)-(\d+)\.kept$/.exec(name))
    .filter((match) => match !== null)
    .map((match) => ({ number: Number(match[1]), lastSequence: Number(match[2]), recordCount: Number(match[3]) }))
    .sort((a, b) => a.number - b.number)
}

function digits(number: number): string {
  return String(number).padStart(6, '0')
}
