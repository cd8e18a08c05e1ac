// Opens a numbered log and judges it: `crash-judge-main.js STORE DIRECTORY NUMBER`. In a process of its own, because a
// damaged file may end the process. Prints a line of JSON.
import { isRaftError } from '../../../../dist/errors.js'
import { CRASH_STORES } from './crash-stores.js'
import { judgeLog } from './log-judge.js'

/** The result of opening a log. */
export interface Verdict {
  /** The error of the store; null if it returned all of its entries. */
  readonly said: string | null
  /** Whether that came at the start, and not when the entries were read. */
  readonly isRefused: boolean
  /** How many of the last writes are silently missing. */
  readonly missing: number
  /** Any other damage that the store didn't report. */
  readonly wrong: readonly string[]
}

const [name = '', directory = '', writes = ''] = process.argv.slice(2)
const make = CRASH_STORES[name]
if (make === undefined) throw new Error(`there is no store '${name}'`)

async function judge(store: ReturnType<NonNullable<typeof make>>['logStore'], number: number): Promise<Verdict> {
  let isOpen = false
  try {
    const restored = await store.open()
    isOpen = true
    const found = await judgeLog(store, restored, { least: number, most: number })
    const missing = Math.max(0, number - found.number)
    // The first complaint then says the same as the number.
    const wrong = [...found.lost.slice(missing > 0 ? 1 : 0), ...found.invented]
    return { said: null, isRefused: false, missing, wrong }
  } catch (error) {
    if (!isRaftError(error)) throw error
    return { said: `${error.code}: ${error.message}`, isRefused: !isOpen, missing: 0, wrong: [] }
  } finally {
    await store.close().catch(() => undefined)
  }
}

console.log(JSON.stringify(await judge(make(directory).logStore, Number(writes))))
