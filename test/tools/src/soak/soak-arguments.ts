// The command line of `npm run soak`.
import { availableParallelism } from 'node:os'
import { parseCount, parseOptions, UsageError } from '../base/command-line.js'
import { bugNames } from '../bugs/index.js'
import { defaultPageIn } from './page-file.js'
import { SEEDS_PER_PART } from './part.js'

export interface SoakArguments {
  /** Which numbered share (part) of the soak test to run, or null to only write the results page. */
  readonly number: number | null
  readonly forMs: number
  readonly maxRuns: number
  readonly threadCount: number
  readonly bug: string | null
  /** Where the results of the parts are saved. */
  readonly directory: string
  readonly pageFile: string
  readonly wantsHelp: boolean
}

const DIRECTORY = 'data/soak'
const MAX_PART = 1_000_000
const MAX_THREADS = 64
const MS_PER_MINUTE = 60_000

export const SOAK_USAGE: string = `usage: npm run soak -- --part N [--minutes M | --hours H] [--runs N] [--threads N] [--bug NAME] [--directory DIR] [--page FILE]
       npm run soak -- --sum [--directory DIR] [--page FILE]
  --part N         search the seeds from N billion on, or continue where that part was stopped; 1 to ${MAX_PART}
  --minutes M      stop after this time, such as 90 or 0.5 (default: at Ctrl+C)
  --hours H        the same in hours
  --runs N         stop when the part has at least so many runs
  --threads N      default: one for each processor
  --bug NAME       switch a seeded bug on; such a search stays off the page
  --sum            search nothing, and write the parts in the directory to the page
  --directory DIR  where parts are saved (default ${DIRECTORY})
  --page FILE      the page that gets the table of results (default ${defaultPageIn('DIR')})`

/** @throws UsageError that names the argument and the value */
export function parseSoakArguments(argv: readonly string[]): SoakArguments {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  const ofSearch = { part: text, minutes: text, hours: text, runs: text, threads: text, bug: text }
  const given = parseOptions(argv, { ...ofSearch, directory: text, page: text, sum: flag, help: flag })
  const { part, runs = String(SEEDS_PER_PART), bug = null, directory = DIRECTORY, help: wantsHelp = false } = given
  const { threads = String(Math.min(availableParallelism(), MAX_THREADS)) } = given
  const stray = Object.keys(ofSearch).find((name) => name in given)
  if (given.sum === true && stray !== undefined) throw new UsageError(`--sum searches nothing: leave --${stray} out`)
  if (given.sum !== true && part === undefined && !wantsHelp) {
    throw new UsageError('--part is missing: take a number that no other machine has, such as --part 1')
  }
  if (bug !== null && !bugNames().includes(bug)) {
    throw new UsageError(`unknown --bug '${bug}': npm run sim -- --help lists them`)
  }
  return {
    number: part === undefined ? null : parseCount('--part', part, { most: MAX_PART }),
    forMs: parseDurationMs(given),
    maxRuns: parseCount('--runs', runs, { most: SEEDS_PER_PART }),
    threadCount: parseCount('--threads', threads, { most: MAX_THREADS }),
    bug,
    directory,
    pageFile: given.page ?? defaultPageIn(directory),
    wantsHelp,
  }
}

function parseDurationMs({ minutes, hours }: { readonly minutes?: string; readonly hours?: string }): number {
  if (minutes !== undefined && hours !== undefined) {
    throw new UsageError('--minutes and --hours both set the duration: leave one out')
  }
  const text = minutes ?? hours
  if (text === undefined) return Number.POSITIVE_INFINITY
  const [name, unitMs] = minutes === undefined ? ['--hours', 60 * MS_PER_MINUTE] : ['--minutes', MS_PER_MINUTE]
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) > 0) return Number(text) * unitMs
  throw new UsageError(`${name} is '${text}': use a number above 0, such as 8 or 0.5`)
}
