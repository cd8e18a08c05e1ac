// Counts the lines of code in a TypeScript file.
import { parseSync } from 'rolldown/utils'

/** Returns the number of lines that hold more than comments and white space. */
export function codeLinesOf(text: string): number {
  // Only a parser can tell a comment from text in a string or a regular expression.
  const { comments } = parseSync('counted.ts', text)
  const code = comments.map(({ start, end }, at) => {
    const lineBreaks = text.slice(start, end).replace(/[^\n]/g, '')
    return text.slice(comments[at - 1]?.end ?? 0, start) + lineBreaks
  })
  const lines = (code.join('') + text.slice(comments.at(-1)?.end ?? 0)).split('\n')
  return lines.filter((line) => line.trim() !== '').length
}
