// `npm run soak`: runs one numbered share (part) of the soak test until stopped, saves the results after each batch,
// and writes the totals to the results page. Ends with one key=value line on stdout. Exits with 0 if the part found no
// violation, 1 if it found one, and 2 if the test can't start.
import { mkdirSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { textOf } from '../../../../dist/base/errors.js'
import { UsageError } from '../base/command-line.js'
import type { SeedResult } from '../sim/run-seed.js'
import { runOn } from '../sim/seed-runner.js'
import { type SeedRequest, SeedThread } from '../sim/seed-thread.js'
import { currentCommit } from './commit.js'
import { checkContinues, summaryOf } from './page.js'
import { updatePage } from './page-file.js'
import { countRun, newPart, type Part, replayOf, takeBatch } from './part.js'
import { fileOf, loadPart, savePart } from './part-file.js'
import { parseSoakArguments, SOAK_USAGE, type SoakArguments } from './soak-arguments.js'

const PROGRESS_MS = 60_000
/** Maximum number of newly reached buckets named in a progress line. */
const MAX_NAMED = 3

async function main(argv: readonly string[]): Promise<number> {
  const options = parseSoakArguments(argv)
  if (options.wantsHelp) {
    console.log(SOAK_USAGE)
    return 0
  }
  const { number, bug, directory } = options
  mkdirSync(directory, { recursive: true })
  // Write the page before searching too: a killed search wrote nothing, and a problem with the page shouldn't surface
  // only hours later.
  if (bug === null) writePage(options)
  if (number === null) return 0
  const file = fileOf(directory, { number, bug })
  const part = openPart(file, number, options)
  for (const finding of part.findings) report(finding)
  await search(part, file, options)
  console.log(summaryOf(part))
  if (bug === null) writePage(options)
  return part.sums.violations === 0 ? 0 : 1
}

function openPart(file: string, number: number, { bug, pageFile }: SoakArguments): Part {
  const commit = currentCommit()
  const part = loadPart(file) ?? newPart({ number, commit, bug })
  if (part.number !== number || part.bug !== bug) {
    throw new UsageError(`${file} holds another part: rename it to ${fileOf(dirname(file), part)}`)
  }
  if (part.commit !== commit) {
    throw new UsageError(`${file} is of commit ${part.commit}, not ${commit}: check that out, or take another --part`)
  }
  if (bug === null) checkContinues(readFileSync(pageFile, 'utf8'), part)
  console.error(`part ${number} begins at run ${part.sums.runs + 1}, and is saved in ${file}`)
  return part
}

async function search(part: Part, file: string, { forMs, maxRuns, threadCount }: SoakArguments): Promise<void> {
  let endMs = performance.now() + forMs
  const stop = (): void => {
    console.error('stopping after this batch')
    endMs = 0
  }
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, stop)
  const threads = Array.from({ length: threadCount }, () => new SeedThread())
  const progress = setInterval(() => console.error(summaryOf(part)), PROGRESS_MS)
  try {
    while (part.sums.runs < maxRuns && performance.now() < endMs) {
      const orders = takeBatch(part)
      const orderAt = (at: number): SeedRequest => orders[at] as SeedRequest
      let counted = 0
      await runOn(threads, { count: orders.length, orderAt }, (result) => count(part, orderAt(counted++), result))
      savePart(file, part)
    }
  } finally {
    clearInterval(progress)
    await Promise.all(threads.map((thread) => thread.close()))
  }
}

function count(part: Part, order: SeedRequest, result: SeedResult): void {
  const known = part.findings.length
  const newBuckets = countRun(part, order, result)
  for (const finding of part.findings.slice(known)) report(finding)
  if (newBuckets.length === 0) return
  const more = newBuckets.length > MAX_NAMED ? ` and ${newBuckets.length - MAX_NAMED} more` : ''
  console.error(`further in ${newBuckets.slice(0, MAX_NAMED).join(', ')}${more}: ${replayOf(order)}`)
}

function report({ violation, replay }: Part['findings'][number]): void {
  console.error(`violation: ${violation}\n  replay: ${replay}`)
}

function writePage({ directory, pageFile }: SoakArguments): void {
  if (updatePage(pageFile, directory)) console.error(`wrote ${pageFile}`)
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  const isUsage = error instanceof UsageError
  console.error(isUsage ? `${error.message}\n${SOAK_USAGE}` : `soak: ${textOf(error)}`)
  process.exitCode = isUsage ? 2 : 1
}
