// `npm run bench:store`: measures the log stores without a node, against raw disk performance. Progress goes to stderr;
// the tables go to stdout. Exits with 0 on success, 1 on failure, and 2 for an invalid command line.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { checkDirectory, progress, runProgram } from '../base/command-line.js'
import { machineConditions } from '../measure/machine.js'
import { markdown, ratiosTable, type Report, writeJson } from '../report/report.js'
import { measureBatches } from './batches.js'
import { measureOpenings } from './openings.js'
import { parseStoreOptions, type StoreOptions, USAGE } from './options.js'
import { ENTRY_BYTES } from './writers.js'

async function run(args: readonly string[]): Promise<number> {
  const options = parseStoreOptions(args)
  checkDirectory(options.directory)
  const report = await measure(options)
  writeJson(options.json, report)
  progress(`written to ${options.json}`)
  console.log(markdown(report))
  return 0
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
    const tables = [batches.table, ratiosTable(batches.figures), openings.table]
    const figures = { ...batches.figures, ...openings.figures }
    return { benchmark: 'store', conditions, options, notes, tables, figures }
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

const help = { usage: USAGE, command: 'npm run bench:store -- --help' }
process.exitCode = await runProgram(process.argv.slice(2), { ...help, run })
