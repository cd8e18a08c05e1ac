// Estimates how much a command may grow the data, without inspecting the data. Only commands that can add data are
// rejected when memory is full: deleting, expiring and reading keys still work.
import type { KvCommand } from '../state-machine/command.js'

/** The approximate overhead of a key in addition to its bytes. */
const KEY_BYTES = 250

/** Returns the number of bytes by which the command may grow the data, or 0 if it can't add any. */
export function growthOf(command: KvCommand): number {
  switch (command.type) {
    case 'set':
    case 'append':
      return KEY_BYTES + command.key.length + command.value.length
    case 'increment':
    case 'incrementFloat':
      return KEY_BYTES + command.key.length
    // The copy shares the bytes of a long value.
    case 'copy':
      return KEY_BYTES + command.to.length
    case 'setMany':
    case 'setManyAbsent':
      return command.pairs.reduce((sum, [key, value]) => sum + KEY_BYTES + key.length + value.length, 0)
    case 'within':
    case 'once':
      return growthOf(command.command)
    case 'transaction':
      return command.commands.reduce((sum, one) => sum + growthOf(one), 0)
    default:
      return 0
  }
}
