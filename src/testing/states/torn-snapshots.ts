// Checks the rule of `concurrentSnapshots`. Each command is applied between the first step of a snapshot and the rest.
import { isDeepStrictEqual } from 'node:util'
import { finish } from '../../node/application/steps.js'
import { ConcurrentEncoding } from '../../state-machines/concurrent-encoding.js'
import { encodeTable } from '../../state-machines/state-table.js'
import { joined } from '../../base/values.js'
import { print } from './difference.js'
import { ContractViolation, type LoggedCommand, type Replica } from './replica.js'

/** A snapshot spans one more command for each so many bytes, which limits the time that a large state takes. */
const BYTES_PER_COMMAND = 16 * 1024

const RULE =
  "with `concurrentSnapshots`, `apply` must reach records only through the state's own methods: keep no reference to a record outside the state, such as in an index, keep no iterator for a later command, and don't use `Map.prototype.get.call`"

/**
 * Applies the log to two new replicas, of which only the first has snapshots in progress.
 * @returns a warning for each field that a snapshot copies in one long step
 * @throws ContractViolation if a snapshot or a result differs because of that
 */
export async function expectIntactSnapshots(
  [replica, twin]: readonly [Replica, Replica],
  log: readonly LoggedCommand[],
): Promise<readonly string[]> {
  await replica.snapshot()
  const states = [...replica.concurrentStates]
  const onOneStep = (reason: string): void => void replica.longSteps.add(reason)
  const found = { hasKeptIterator: false }
  const options = { showsKeys: true, onLateUse: () => void (found.hasKeptIterator = true) }
  for (const rest = [...log]; rest.length > 0;) {
    const expected = tablesOf(states.map((state) => () => finish(encodeTable(state))))
    // The other checks report a state that can't be encoded.
    if (expected === null) return []
    const encodings = states.map((state) => new ConcurrentEncoding(state, onOneStep, options))
    const commands = rest.splice(0, 1 + expected.length / BYTES_PER_COMMAND)
    const results = await replica.applyAll(commands)
    const actual = tablesOf(encodings.map((encoding) => () => encoding.finish()))
    const subject = commands.map(({ decode }) => print(decode())).join(', ')
    if (found.hasKeptIterator) throw new ContractViolation(`${subject} used an iterator of an earlier command: ${RULE}`)
    if (!isDeepStrictEqual(actual, expected)) {
      throw new ContractViolation(`${subject} changed a snapshot that had begun before it: ${RULE}`)
    }
    if (!isDeepStrictEqual(results, await twin.applyAll(commands))) {
      throw new ContractViolation(`the answer to ${subject} differs while a snapshot is in progress: ${RULE}`)
    }
  }
  // A command may have filled a field after the last of those snapshots had begun.
  await replica.snapshot()
  return [...replica.longSteps].map((reason) => `a concurrent snapshot blocks the event loop, because ${reason}`)
}

/** Returns the bytes of all tables; null if one can't be encoded. */
function tablesOf(encoders: readonly (() => readonly Uint8Array[])[]): Uint8Array | null {
  try {
    return joined(encoders.flatMap((encode) => encode()))
  } catch {
    return null
  }
}
