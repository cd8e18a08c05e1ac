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

function digits(number: number): string {
  return String(number).padStart(6, '0')
}
