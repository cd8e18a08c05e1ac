// Entry point of `npm run bench`: runs the benchmark named on the command line, or the short set. Progress goes to
// stderr, so that stdout contains only the result. Exits with 0 on success, 1 on failure (or a missed floor, with
// --strict), and 2 for an invalid command line.
import { checkDirectory, progress, runProgram } from './base/command-line.js'
import { type CommandLine, helpFor, parseCommandLine } from './scenarios/options.js'
import { type ProgramName, runBenchmark } from './programs.js'
import { renderResults } from './render.js'
import { markdown } from './report/report.js'
import { runTargets } from './targets-run.js'

async function run(args: readonly string[]): Promise<number> {
  const asked: CommandLine = parseCommandLine(args)
  if (asked.benchmark === 'render') {
    for (const file of renderResults(asked.options)) console.log(file)
    return 0
  }
  // Fail early, before waiting for the machine to become idle.
  checkDirectory(asked.options.directory)
  if (asked.benchmark === 'targets') return runTargets(asked.options, progress, console.log)
  const report = await runBenchmark<ProgramName>(asked.benchmark, asked.options as never, progress)
  console.log(markdown(report))
  return 0
}

const args = process.argv.slice(2)
process.exitCode = await runProgram(args, { ...helpFor(args), run })
