// `npm run bench:store`: measures the log stores without a node, against raw disk performance. Progress goes to stderr;
// the tables go to stdout. Exits with 0 on success, 1 on failure, and 2 for an invalid command line.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { checkDirectory, progress, runProgram } from '../base/command-line.js'
import { packCheckouts } from '../cluster/packages.js'
import { machineConditions } from '../measure/machine.js'
import { markdown, ratiosTable, type Report, writeJson } from '../report/report.js'
import { parseStoreOptions, type StoreOptions, USAGE } from './options.js'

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
  packCheckouts([], progress)
  // These modules load the library, so they are imported after it has been packed.
  const { measureBatches } = await import('./batches.js')
  const { measureOpenings } = await import('./openings.js')
  const { ENTRY_BYTES } = await import('./writers.js')
  const root = mkdtempSync(join(options.directory, 'store-'))
  try {
    const conditions = await machineConditions({ directory: options.directory, idleSeconds: 20 }, progress)
    const batches = await measureBatches(options, root)
    const openings = await measureOpenings(options, root)
    const notes = [
      `${ENTRY_BYTES} B per entry. Every batch is durable, and the log is compacted concurrently. A bare write uses O_DSYNC on a recycled file.`,
      'Rates count entries; latencies are per batch.',
      `The long log is opened by a new process after a kill, and has ${options.entries.toLocaleString('en')} entries.`,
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
