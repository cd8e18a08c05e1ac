// Opens a log: `open-log.js STORE DIRECTORY [PROFILE]`. Prints the time taken in ms or, with PROFILE, a CPU profile
// summary. It then kills itself with SIGKILL, so that the next process finds a log that wasn't closed cleanly.
import { profileThisProcess } from '../measure/profiler.js'
import { LOG_STORES, type LogStoreName } from './writers.js'

const [name, directory, profile] = process.argv.slice(2) as [LogStoreName, string, string?]

async function open(): Promise<void> {
  const { lastIndex } = await LOG_STORES[name](directory).open()
  if (lastIndex === 0) throw new Error('the log is empty')
}

if (profile === undefined) {
  const began = performance.now()
  await open()
  process.stdout.write(`${performance.now() - began}\n`)
} else {
  const thread = { name: 'the thread that opens it', waitsFor: 'its files' }
  process.stdout.write(`${await profileThisProcess(profile, open, thread)}\n`)
}
process.kill(process.pid, 'SIGKILL')
