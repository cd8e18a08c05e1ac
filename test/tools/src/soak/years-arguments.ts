// The command line of `npm run years`.
import { availableParallelism } from 'node:os'
import { parseCount, parseOptions, UsageError } from '../base/command-line.js'
import { bugNames } from '../../../../dist/testing/bugs/index.js'
import { SEEDS_PER_PART } from './part.js'

export interface YearsArguments {
  /** The part number, or null to only write the page. */
  readonly number: number | null
  readonly forMs: number
  readonly maxRuns: number
  readonly threadCount: number
  readonly bug: string | null
  readonly directory: string
  readonly pageFile: string
  readonly wantsHelp: boolean
}

const DIRECTORY = 'data/years'
const PAGE = 'docs/internals/years.md'
const MAX_PART = 1_000_000
const MAX_THREADS = 64

export const YEARS_USAGE: string = `usage: npm run years -- --part N [--hours H] [--runs N] [--threads N] [--bug NAME] [--directory DIR] [--page FILE]
       npm run years -- --sum [--directory DIR] [--page FILE]
  --part N         search the seeds from N billion on, or go on where that part was stopped; 1 to ${MAX_PART}
  --hours H        stop after this time, such as 8 or 0.5 (default: at Ctrl+C)
  --runs N         stop when the part has at least so many runs
  --threads N      default: one for each processor
  --bug NAME       switch a seeded bug on; such a search stays off the page
  --sum            search nothing, and write the parts in the directory to the page
  --directory DIR  where parts are saved (default ${DIRECTORY})
  --page FILE      default ${PAGE}`

/** @throws UsageError that names the argument and the value */
export function parseYearsArguments(argv: readonly string[]): YearsArguments {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const
  const ofSearch = { part: text, hours: text, runs: text, threads: text, bug: text }
  const given = parseOptions(argv, { ...ofSearch, directory: text, page: text, sum: flag, help: flag })
  const { part, hours, runs = String(SEEDS_PER_PART), bug = null, help: wantsHelp = false } = given
  const { threads = String(Math.min(availableParallelism(), MAX_THREADS)) } = given
  const stray = Object.keys(ofSearch).find((name) => name in given)
  if (given.sum === true && stray !== undefined) throw new UsageError(`--sum searches nothing: leave --${stray} out`)
  if (given.sum !== true && part === undefined && !wantsHelp) {
    throw new UsageError('--part is missing: take a number that no other machine has, such as --part 1')
  }
  if (hours !== undefined && !(/^\d+(\.\d+)?$/.test(hours) && Number(hours) > 0)) {
    throw new UsageError(`--hours is '${hours}': use a number above 0, such as 8 or 0.5`)
  }
  if (bug !== null && !bugNames().includes(bug)) {
    throw new UsageError(`unknown --bug '${bug}': npm run sim -- --help lists them`)
  }
  return {
    number: part === undefined ? null : parseCount('--part', part, { most: MAX_PART }),
    forMs: Number(hours ?? Number.POSITIVE_INFINITY) * 3_600_000,
    maxRuns: parseCount('--runs', runs, { most: SEEDS_PER_PART }),
    threadCount: parseCount('--threads', threads, { most: MAX_THREADS }),
    bug,
    directory: given.directory ?? DIRECTORY,
    pageFile: given.page ?? PAGE,
    wantsHelp,
  }
}
