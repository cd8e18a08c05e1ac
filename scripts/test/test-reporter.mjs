// The reporter for `npm test`: one line per group of files as it finishes, then Vitest's own failure report and
// summary, and how to run the tests that were left out.
// A larger run also prints each of its longest files, and ends with what it skipped and left out.
// Passing tests print nothing, except for lines that begin with "skipped" and explain what is missing on this machine.
import { PassThrough } from 'node:stream'
import { MinimalReporter } from 'vitest/node'
import { LONGEST_FROM_SECONDS, writeDurations } from './durations.mjs'
import { FULL_SIZE_ONLY, fullSizeOnlyFiles } from './full-size-only.mjs'
import { slowFiles } from './slow-files.mjs'
import { groupOf, pathOf } from './test-groups.mjs'

const isQuick = process.env.TEST_SIZE === 'quick'

export default class GroupReporter extends MinimalReporter {
  /** Groups not yet reported, by name, with their file count and finished files. */
  #groups = new Map()
  #skipNotes = new Set()
  #stderr = []

  onInit(vitest) {
    super.onInit(vitest)
    // Warnings and child processes bypass the console, so their output can't be attributed to a test. Buffer it, and
    // show it if the run fails.
    vitest.logger.errorStream = new PassThrough().on('data', (chunk) => this.#stderr.push(chunk))
  }

  onTestRunStart(files) {
    super.onTestRunStart(files)
    for (const name of files.map(groupOf)) {
      this.#groups.set(name, { fileCount: (this.#groups.get(name)?.fileCount ?? 0) + 1, ended: [] })
    }
  }

  onUserConsoleLog(log, state) {
    for (const note of log.content.match(/^skipped\b.*/gm) ?? []) this.#skipNotes.add(note)
    super.onUserConsoleLog(log, state)
  }

  onTestModuleEnd(file) {
    super.onTestModuleEnd(file)
    if (!isQuick && (secondsOf(file) >= LONGEST_FROM_SECONDS || !file.ok())) {
      this.log(`   ${file.ok() ? '✓' : '✗'} ${pathOf(file)}  ${Math.round(secondsOf(file))} s`)
    }
    const name = groupOf(file)
    const { fileCount, ended } = this.#groups.get(name)
    ended.push(file)
    if (ended.length < fileCount) return
    this.#groups.delete(name)
    this.#logGroup(name, ended)
  }

  onTestRunEnd(files, errors, reason) {
    // With `--shard` or `--bail`, or when a worker crashes, some files never finish.
    for (const [name, { ended }] of this.#groups) if (ended.length > 0) this.#logGroup(name, ended)
    for (const note of this.#skipNotes) this.log(note)
    const hasFailed = reason !== 'passed' || errors.length > 0
    if (hasFailed && this.#stderr.length > 0) this.error(`\nstderr of this run:\n${Buffer.concat(this.#stderr)}`)
    super.onTestRunEnd(files, errors, reason)
    if (isQuick) this.#logHowToRunSlow(files)
    else this.#logOmissions(files)
    if (process.env.UPDATE_DURATIONS === '1') writeDurations(files.map((file) => [pathOf(file), secondsOf(file)]))
  }

  #logHowToRunSlow(files) {
    if (!this.#skipsSlow) return
    const testCount = this.#statesOf(files).filter((state) => state === 'slow').length
    const fileCount = slowFiles().length
    if (testCount + fileCount === 0) return
    const counts = [counted(testCount, 'test'), counted(fileCount, 'whole file')].map((text) => text.trim())
    this.log(`Skipped as slow: ${counts.join(' and ')}. To run the rest:`)
    this.log('  npm test -- --tagsFilter=slow   the slow tests')
    this.log('  npm test -- PATH                every test in a file or folder')
    this.log('  npm run test:all                every test, including the long ones')
  }

  /** `.ci/run` repeats these lines at its end. */
  #logOmissions(files) {
    // Tests that a tag filter leaves out have the same state, and would bury the others.
    if (this.ctx.config.tagsFilter !== undefined) return
    const skipped = files
      .map((file) => ({ path: pathOf(file), count: [...file.children.allTests('skipped')].length }))
      .filter(({ count }) => count > 0)
    for (const { path, count } of skipped) this.log(`skipped: ${counted(count, 'test').trim()} in ${path}`)
    const listedCount = process.env.TEST_SIZE === 'standard' ? fullSizeOnlyFiles().length : 0
    const listed = `${listedCount} left to the full size by ${FULL_SIZE_ONLY}`
    this.log(`test files: ${files.length} run, ${skipped.length} of them with skipped tests; ${listed}`)
  }

  #logGroup(name, files) {
    this.log(lineOf(name, files, this.#statesOf(files)))
  }

  /** Returns the state of each test. Vitest doesn't tell one that was left out as slow from one that can't run here. */
  #statesOf(files) {
    const tests = files.flatMap((file) => [...file.children.allTests()])
    return tests.map((test) => (this.#skipsSlow && test.tags.includes('slow') ? 'slow' : test.result().state))
  }

  get #skipsSlow() {
    return this.ctx.config.tagsFilter?.includes('!slow') ?? false
  }
}

/**
 * Formats a group's line. The time is summed over its files, including loading. Files run in parallel, so the run takes
 * less than the groups' total.
 */
function lineOf(name, files, states) {
  const seconds = files.reduce((sum, file) => sum + secondsOf(file), 0)
  const remarks = ['failed', 'slow', 'skipped'].flatMap((state) => {
    const count = states.filter((each) => each === state).length
    return count === 0 ? [] : [`${count} ${state}`]
  })
  const mark = files.every((file) => file.ok()) ? '✓' : '✗'
  const columns = [counted(files.length, 'file'), counted(states.length, 'test'), `${seconds.toFixed(1).padStart(6)} s`]
  return [` ${mark} ${name.padEnd(22)}`, ...columns, ...remarks].join('  ')
}

function secondsOf(file) {
  const { collectDuration, duration } = file.diagnostic()
  return (collectDuration + duration) / 1_000
}

const counted = (count, noun) => `${String(count).padStart(4)} ${noun}${count === 1 ? ' ' : 's'}`
