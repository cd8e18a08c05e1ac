// Formats results as a Markdown table and inserts it into the compatibility page.
import { readFileSync, writeFileSync } from 'node:fs'

const PAGE = new URL('../README.md', import.meta.url)
const END = '<!-- end -->'

/**
 * Returns a table with one row per result, and a footnote for each `no`. Cells that fail for the same reason share a
 * footnote.
 */
export function tableOf(columns, results) {
  const reasons = []
  const rows = results.map(({ title, problems }) => {
    const cells = problems.map((problem) => {
      if (problem === null) return 'yes'
      const known = reasons.indexOf(problem)
      return `no (${known === -1 ? reasons.push(problem) : known + 1})`
    })
    return `| ${title} | ${cells.join(' | ')} |`
  })
  const head = `| | ${columns.map(({ name }) => name).join(' | ')} |`
  const line = `|---|${columns.map(() => '---|').join('')}`
  const notes = reasons.map((reason, at) => `${at + 1}. \`${reason.replaceAll('`', "'")}\``)
  return [head, line, ...rows, ...(notes.length === 0 ? [] : ['', ...notes])].join('\n')
}

/** Writes the table of `npm run SCRIPT` into the page. With `isCheck` it only compares, and sets the exit code to 1 if they differ. */
export function putIntoPage(table, { script, isCheck }) {
  const page = readFileSync(PAGE, 'utf8')
  const mark = `<!-- by npm run ${script} -->\n`
  const begin = page.indexOf(mark)
  const end = page.indexOf(END, begin)
  if (begin === -1 || end === -1) throw new Error(`the page lacks ${mark.trim()} and ${END}`)
  const renewed = `${page.slice(0, begin + mark.length)}${table}\n${page.slice(end)}`
  if (!isCheck) return writeFileSync(PAGE, renewed)
  if (renewed === page) return
  console.error(
    `scripts/compat/README.md says something else: look why, and run \`npm run ${script}\` if this is meant`,
  )
  process.exitCode = 1
}
