// Opens a log: `open-log.js STORE DIRECTORY`. Prints the time taken in ms, and then kills itself with SIGKILL, so that
// the next process finds a log that wasn't closed cleanly.
import { LOG_STORES, type LogStoreName } from './writers.js'

const [name, directory] = process.argv.slice(2) as [LogStoreName, string]

const began = performance.now()
const { lastIndex } = await LOG_STORES[name](directory).open()
if (lastIndex === 0) throw new Error('the log is empty')
process.stdout.write(`${performance.now() - began}\n`)
process.kill(process.pid, 'SIGKILL')
