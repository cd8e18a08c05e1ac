// Lays out rows as aligned columns.
import { oneLine } from '../../base/values.js'

export type Cell = string | number | undefined

/** Returns a line for each row, of which the first is the heading. A missing value is shown as a dash. */
export function tableLines(rows: readonly (readonly Cell[])[]): readonly string[] {
  const texts = rows.map((row) => row.map((cell) => oneLine(String(cell ?? '-'))))
  const widthOf = (column: number): number => Math.max(...texts.map((row) => row[column]?.length ?? 0))
  return texts.map((row) =>
    row
      .map((text, column) => text.padEnd(widthOf(column)))
      .join('  ')
      .trimEnd(),
  )
}
