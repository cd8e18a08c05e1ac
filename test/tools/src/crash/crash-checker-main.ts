// Opens a numbered log and verifies it: `crash-checker-main.js STORE DIRECTORY NUMBER`. Runs in its own process, because
// a corrupt file may crash the process. Prints one line of JSON.
import { isRaftError } from '../../../../dist/base/errors.js'
import { CRASH_STORES } from './crash-stores.js'
import { checkRestoredLog } from './log-checker.js'

/** The result of opening a log. */
export interface Verdict {
  /** The store's error; null if it returned all of its entries. */
  readonly said: string | null
  /** Whether the error came from `open`, rather than from reading the entries. */
  readonly isRefused: boolean
  /** How many of the last writes are silently missing. */
  readonly missing: number
  /** Any other damage that the store didn't report. */
  readonly wrong: readonly string[]
}

const [name = '', directory = '', writes = ''] = process.argv.slice(2)
const make = CRASH_STORES[name]
if (make === undefined) throw new Error(`there is no store '${name}'`)

async function checkStore(store: ReturnType<NonNullable<typeof make>>['logStore'], number: number): Promise<Verdict> {
  let isOpen = false
  try {
    const restored = await store.open()
    isOpen = true
    const found = await checkRestoredLog(store, restored, { least: number, most: number })
    const missing = Math.max(0, number - found.number)
    // If writes are missing, the first problem only repeats that count, so skip it.
    const wrong = [...found.lost.slice(missing > 0 ? 1 : 0), ...found.invented]
    return { said: null, isRefused: false, missing, wrong }
  } catch (error) {
    if (!isRaftError(error)) throw error
    return { said: `${error.code}: ${error.message}`, isRefused: !isOpen, missing: 0, wrong: [] }
  } finally {
    await store.close().catch(() => undefined)
  }
}

console.log(JSON.stringify(await checkStore(make(directory).logStore, Number(writes))))
