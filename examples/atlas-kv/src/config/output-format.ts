// The output formats of atlasctl. The default is a table.
import { type Flags, type FlagSpec, quote, valueFlag } from './flags.js'
import { UsageError } from './usage-error.js'

const FORMATS = ['table', 'simple', 'json'] as const
export type OutputFormat = (typeof FORMATS)[number]

const NAME = 'output'
export const OUTPUT_FLAG: FlagSpec = valueFlag(NAME, 'FORM', `or -o: ${FORMATS.join(', ')} (default table)`)

/** Expands `-o` and `-o=json` to the long flag name. */
export function longName(word: string): string {
  return word.replace(/^-o(?==|$)/, `--${NAME}`)
}

/** Returns the output format selected by the flags. Throws UsageError. */
export function outputFormatOf(flags: Flags): OutputFormat {
  const text = flags.get(NAME) ?? 'table'
  const form = FORMATS.find((each) => each === text)
  if (form !== undefined) return form
  throw new UsageError(`--${NAME} is ${quote(text)}, but it must be one of ${FORMATS.join(', ')}`)
}
