// Checks the fields of a write command before it is proposed. `apply` trusts the fields, so an invalid one would stop
// every node.
import { databaseOf } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { DecodedCommand, Pair } from '../write-command.js'

/** Keeps the log time at which a key expires a safe integer. */
const MAX_EXPIRY = 2 ** 52

/** @throws RangeError if the command is malformed */
export function checkWrite(command: DecodedCommand): void {
  if (!hasValidAction(command)) throw malformedError(`its action '${command.action.type}' has an invalid field`)
  for (const { writes } of command.batches) {
    for (const pair of writes) {
      if (!hasValidDetails(pair, command)) throw malformedError('a value has an invalid expiry, size or offset')
    }
  }
}

function hasValidAction({ action, batches }: DecodedCommand): boolean {
  if (action.type === 'retain') return isDatabase(action.database) && isCount(action.sizeBytes)
  if (action.type === 'expire') return isCount(action.markedAt)
  if (action.type !== 'backfill') return true
  const { database, positions } = action
  if (!isDatabase(database) || !Array.isArray(positions) || positions.length !== batches.length + 1) return false
  let previous = -1
  for (const position of positions as readonly ({ index?: unknown; hash?: unknown } | null)[]) {
    const { index, hash } = position ?? {}
    if (!isCount(index) || index <= previous || !isCount(hash) || hash >= 2 ** 32) return false
    previous = index
  }
  return true
}

function hasValidDetails([, value, details]: Pair, { format, action }: DecodedCommand): boolean {
  if (details === undefined || value === null) return true
  const { expiry, sizeBytes, offset } = details
  if (format === 1 || !Number.isInteger(expiry) || Math.abs(expiry) > MAX_EXPIRY) return false
  if (offset === 0 && value.length === sizeBytes) return true
  const isInside = value.length > 0 && offset + value.length <= sizeBytes
  return action.type === 'stage' && isInside && sizeBytes <= LEVEL_LIMITS.writeBytes
}

function isDatabase(prefix: unknown): boolean {
  return (
    typeof prefix === 'string' && prefix.length > 1 && databaseOf(prefix) === prefix && !/[\u0100-\uffff]/.test(prefix)
  )
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

function malformedError(problem: string): RangeError {
  return new RangeError(`a write to a LevelState is malformed: ${problem}`)
}
