// What `npm test` prints: a line for each group of files when it ends, then vitest's own report of the failures, and its sum.
// Tests that pass print nothing, except for a line that begins with "skipped" and says what is missing on this machine.
import { PassThrough } from 'node:stream'
import { MinimalReporter } from 'vitest/node'
import { groupOf } from './test-groups.mjs'

export default class GroupReporter extends MinimalReporter {
  /** The groups that have no line yet, by name: how many files they have, and those that ended. */
  #groups = new Map()
  #skipNotes = new Set()
  #stderr = []

  onInit(vitest) {
    super.onInit(vitest)
    // Warnings and child processes write past the console, so nobody knows from which test. They are shown if the run fails.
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
    const name = groupOf(file)
    const { fileCount, ended } = this.#groups.get(name)
    ended.push(file)
    if (ended.length < fileCount) return
    this.#groups.delete(name)
    this.log(lineOf(name, ended))
  }

  onTestRunEnd(files, errors, reason) {
    // With `--shard` or `--bail`, or when a worker dies, not every file ends.
    for (const [name, { ended }] of this.#groups) if (ended.length > 0) this.log(lineOf(name, ended))
    for (const note of this.#skipNotes) this.log(note)
    const hasFailed = reason !== 'passed' || errors.length > 0
    if (hasFailed && this.#stderr.length > 0) this.error(`\nstderr of this run:\n${Buffer.concat(this.#stderr)}`)
    super.onTestRunEnd(files, errors, reason)
  }
}

/** The seconds are the sum over the files, loading included. Files run side by side, so the run takes less than all groups. */
function lineOf(name, files) {
  const states = files.flatMap((file) => [...file.children.allTests()].map((test) => test.result().state))
  const durationsMs = files.map((file) => file.diagnostic()).map((took) => took.collectDuration + took.duration)
  const seconds = durationsMs.reduce((sum, ms) => sum + ms, 0) / 1_000
  const remarks = ['failed', 'skipped'].flatMap((state) => {
    const count = states.filter((each) => each === state).length
    return count === 0 ? [] : [`${count} ${state}`]
  })
  const mark = files.every((file) => file.ok()) ? '✓' : '✗'
  const columns = [counted(files.length, 'file'), counted(states.length, 'test'), `${seconds.toFixed(1).padStart(6)} s`]
  return [` ${mark} ${name.padEnd(22)}`, ...columns, ...remarks].join('  ')
}

const counted = (count, noun) => `${String(count).padStart(4)} ${noun}${count === 1 ? ' ' : 's'}`
