// `npm run bench:store`: measures the log stores without a node, against raw disk performance. Progress goes to stderr;
// a table and one line per target go to stdout. Exits with 0 on success, 1 on failure (or a missed floor, with
// --strict), and 2 for an invalid command line.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { checkDirectory, progress, runProgram } from '../base/command-line.js'
import { machineConditions } from '../measure/machine.js'
import { markdown, type Report, writeJson } from '../report/report.js'
import { evaluateTarget, exitCodeOf, type Target, targetLine } from '../report/targets.js'
import { measureBatches } from './batches.js'
import { measureOpenings } from './openings.js'
import { parseStoreOptions, type StoreOptions, USAGE } from './options.js'
import { ENTRY_BYTES } from './writers.js'

const TARGETS: readonly Target[] = [
  ...[16, 128, 1_024].flatMap((batch): Target[] => [
    { name: `entries/s-wal-in-level-at-${batch}`, floor: 1.5, goal: 2, better: 'higher' },
    { name: `entries/s-bare-write-in-wal-at-${batch}`, floor: 1.3, goal: 1.1, better: 'lower' },
  ]),
  { name: 'open-1M-entries-wal-s', floor: 1, goal: 0.5, better: 'lower' },
  { name: 'open-1M-entries-level-s', floor: 0.3, goal: 0.1, better: 'lower' },
]

async function run(args: readonly string[]): Promise<number> {
  const options = parseStoreOptions(args)
  checkDirectory(options.directory)
  const report = await measure(options)
  writeJson(options.json, report)
  progress(`written to ${options.json}`)
  console.log(markdown(report))
  for (const target of report.targets ?? []) console.log(targetLine(target))
  return exitCodeOf(report.targets ?? [], options.strict)
}

async function measure(options: StoreOptions): Promise<Report> {
  const root = mkdtempSync(join(options.directory, 'store-'))
  try {
    const conditions = await machineConditions({ directory: options.directory, idleSeconds: 20 }, progress)
    const batches = await measureBatches(options, root)
    const openings = await measureOpenings(options, root)
    const notes = [
      `${ENTRY_BYTES} B an entry, every batch durable, compacted beside the writes; the bare write is O_DSYNC into a recycled file.`,
      'Operations are entries, times are those of a batch.',
      `Opened in a new process after the last one was killed, with ${options.entries.toLocaleString('en')} entries.`,
    ]
    const tables = [batches.table, openings.table]
    const figures = { ...batches.figures, ...openings.figures }
    const reasons = { ...batches.reasons, ...openings.reasons }
    const targets = TARGETS.flatMap((target) => {
      const figure = figures[target.name]
      return figure === undefined ? [] : [evaluateTarget(target, figure, reasons[target.name])]
    })
    return { benchmark: 'store', conditions, options, notes, tables, figures, targets }
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

const help = { usage: USAGE, command: 'npm run bench:store -- --help' }
process.exitCode = await runProgram(process.argv.slice(2), { ...help, run })
