// Turns the JSON report of StrykerJS into scores and a list of survivors. Only the chosen mutants count.
import { dirname } from 'node:path'
import { isChosen } from './choice.mjs'

const NOTICED = ['Killed', 'Timeout']

/** Returns the chosen mutants, except those that run only while a module loads, which the runner can't activate. */
export function chosenMutants({ files }, choice) {
  return Object.entries(files)
    .flatMap(([file, { mutants, source }]) =>
      mutants.map((mutant) => ({ ...mutant, file, source, line: mutant.location.start.line })),
    )
    .filter((mutant) => mutant.status !== 'Ignored' && isChosen(choice, mutant))
}

/** Formats the score of each file, the score of each folder, and the total. */
export function scoreLines(mutants) {
  const groups = (nameOf) =>
    [...new Set(mutants.map(nameOf))].sort().map((name) => {
      const own = mutants.filter((mutant) => nameOf(mutant) === name)
      return `${name.padEnd(52)} ${scoreOf(own)}`
    })
  return [...groups(({ file }) => file), '', ...groups(({ file }) => `${dirname(file)}/*`), '', scoreOf(mutants)]
}

function scoreOf(mutants) {
  const noticed = mutants.filter(({ status }) => NOTICED.includes(status)).length
  const endless = mutants.filter(({ status }) => status === 'Timeout').length
  const score = mutants.length === 0 ? 'none' : `${(Math.floor((1000 * noticed) / mutants.length) / 10).toFixed(1)}%`
  return `mutants=${mutants.length} noticed=${noticed} endless=${endless} score=${score}`
}

/** Formats the location and the change of each surviving mutant. */
export function survivorLines(mutants) {
  const brief = (code) => code.replaceAll(/\s+/g, ' ').slice(0, 90)
  return mutants
    .filter(({ status }) => !NOTICED.includes(status))
    .sort((one, other) => one.file.localeCompare(other.file) || one.line - other.line)
    .map(({ file, source, location: { start, end }, status, replacement }) => {
      const lines = source.split('\n').slice(start.line - 1, end.line)
      lines.push(lines.pop().slice(0, end.column - 1))
      const original = lines.join('\n').slice(start.column - 1)
      return `${file}:${start.line}:${start.column} ${status}: ${brief(original)} -> ${brief(replacement)}`
    })
}
