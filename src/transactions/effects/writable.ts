// Checks that effects can be written. `apply` or a migration may have put a frozen object into the state, and a write
// that threw would leave the effects half applied.
import { finish } from '../../node/application/steps.js'
import { replaceFromTable } from '../../state-machines/state-reset.js'
import { encodeTable } from '../../state-machines/state-table.js'
import type { Cell } from '../values/cells.js'
import { SHAPES } from '../views/tables.js'
import type { Change, Targets } from './effects-format.js'

/** Whether each changed object accepts its change. A frozen Map, Set or Date still does. */
export function isWritable(changes: readonly Change[], { objects, shapes }: Targets): boolean {
  for (const change of changes) {
    const object = objects[change[0]] as object
    const shape = shapes[change[0]]
    if (shape !== SHAPES.fields && shape !== SHAPES.list) continue
    if (!Object.isExtensible(object)) return false
    const entries = change[1] as Cell[]
    for (let at = 0; at < entries.length; at += 2) {
      if (descriptorAt(object, entries[at])?.writable === false) return false
    }
    if (shape === SHAPES.list) {
      if (descriptorAt(object, 'length')?.writable === false) return false
    } else if (change[2]?.some((key) => descriptorAt(object, key)?.configurable === false)) return false
  }
  return true
}

/**
 * Replaces all objects in the state by writable copies, as a restore does. Copying only the changed ones would part
 * shared references. Returns false, and changes nothing, if that is impossible.
 */
export function thaw(state: object): boolean {
  const fields = Object.values(Object.getOwnPropertyDescriptors(state))
  if (!Object.isExtensible(state) || fields.some(({ configurable }) => configurable !== true)) return false
  try {
    replaceFromTable(state, finish(encodeTable(state)))
    return true
  } catch {
    // The state holds a value that can't be encoded. Its next snapshot reports that.
    return false
  }
}

function descriptorAt(object: object, key: unknown): PropertyDescriptor | undefined {
  return Object.getOwnPropertyDescriptor(object, key as string)
}
