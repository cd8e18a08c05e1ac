// The result of `npm run crash -- --damage` as a Markdown table.
import type { DamageRow } from './damage-run.js'

const ENDINGS: Readonly<Record<DamageRow['ending'], string>> = {
  closed: 'after a clean stop',
  killed: 'after `kill -9`',
}

/** Returns a table with one row for each distinct message per file, ignoring the numbers in the messages. */
export function damageTable(rows: readonly DamageRow[]): string {
  const lines = new Map<string, { readonly row: DamageRow; readonly damages: Map<string, DamageRow['ending'][]> }>()
  for (const row of rows) {
    const { file, done, says, lost, ending } = row
    const key = JSON.stringify([file, says.replaceAll(/\d+/g, ''), lost])
    const line = lines.get(key) ?? { row, damages: new Map() }
    line.damages.set(done, [...(line.damages.get(done) ?? []), ending])
    lines.set(key, line)
  }
  const inOrder = [...lines.values()].toSorted((one, other) => filesOf(rows, one.row) - filesOf(rows, other.row))
  return [
    '| file | what was done to it | what the start says | lost in silence |',
    '|---|---|---|---|',
    ...inOrder.map(({ row, damages }) => {
      const done = [...damages].map(([text, endings]) => {
        const [only, other] = endings
        return only === undefined || other !== undefined ? text : `${text} ${ENDINGS[only]}`
      })
      const lost = row.lost === null ? 'nothing' : `**${row.lost}**`
      return `| ${[row.file, done.join('; '), row.says, lost].map(cellOf).join(' | ')} |`
    }),
  ].join('\n')
}

/** Sort key that groups rows by file, even for a message that occurs after only one of the endings. */
function filesOf(rows: readonly DamageRow[], { file }: DamageRow): number {
  return rows.findIndex((row) => row.file === file)
}

function cellOf(text: string): string {
  return text.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|')
}
