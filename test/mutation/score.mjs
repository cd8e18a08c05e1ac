// Turns the JSON report of StrykerJS into scores and a list of survivors. Only the chosen mutants count.
import { dirname } from 'node:path'
import { isChosen } from './choice.mjs'

/** The runner's reason for a timeout that it has established by counting executions or CPU time. */
export const ENDLESS_LOOP = 'endless loop'

const isEndless = ({ status, statusReason }) => status === 'Timeout' && statusReason === ENDLESS_LOOP

export const isCaught = (mutant) => mutant.status === 'Killed' || isEndless(mutant)

/**
 * Whether the mutant has no verdict: it was skipped, its process crashed, or Stryker's own timeout expired. That timeout uses the
 * wall clock, so counting it as caught would give a slow machine a better score.
 */
export const isUndecided = (mutant) =>
  mutant.status === 'RuntimeError' || (mutant.status === 'Timeout' && !isEndless(mutant))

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
  const caught = mutants.filter(isCaught).length
  const endless = mutants.filter(isEndless).length
  const undecided = mutants.filter(isUndecided).length
  const score = mutants.length === 0 ? 'none' : `${(Math.floor((1000 * caught) / mutants.length) / 10).toFixed(1)}%`
  return `mutants=${mutants.length} caught=${caught} endless=${endless} undecided=${undecided} score=${score}`
}

/** Formats the location and the change of each surviving mutant. */
export function survivorLines(mutants) {
  const brief = (code) => code.replaceAll(/\s+/g, ' ').slice(0, 90)
  return mutants
    .filter((mutant) => !isCaught(mutant))
    .sort((one, other) => one.file.localeCompare(other.file) || one.line - other.line)
    .map(({ file, source, location: { start, end }, status, replacement }) => {
      const lines = source.split('\n').slice(start.line - 1, end.line)
      lines.push(lines.pop().slice(0, end.column - 1))
      const original = lines.join('\n').slice(start.column - 1)
      return `${file}:${start.line}:${start.column} ${status}: ${brief(original)} -> ${brief(replacement)}`
    })
}
