// Finds signs of two mistakes that change data although no comparison of replicas fails. Correct code can show the
// same signs, so they only cause warnings. The texts omit values, so that each is emitted once.
import { isDeepStrictEqual } from 'node:util'
import { isMap, isObject, isPlainObject, isSet } from '../../base/values.js'
import type { TriedMachine } from './find-fault.js'
import { ownStateOf, textOfState } from './own-state.js'
import { partsByPath } from './parts.js'
import { Replica, UntestableError } from './replica.js'
import { ITEM } from './warn-once.js'

/** Maximum number of commands to apply. */
const MAX_COMMANDS = 80

/** A state with more objects isn't inspected, because reading private fields is slow. */
const MAX_OBJECTS = 2_000

const SHARED_RESULT_WARNING =
  '`apply` returned a class instance that the state also holds, or that refers to it, so a caller that changes the result makes its node diverge: return plain data, which is copied'

const RESTORE_WARNING =
  'after `restore` these fields of class instances differ: add them to the snapshot if they are state. The option `digest` defines what must be equal'

/** Returns warnings of class instances: one in a result that exposes the state, and a field that a restore changes. */
export async function findLikelyMistakes({ create, log, digest }: TriedMachine): Promise<ReadonlySet<string>> {
  const warnings = new Set<string>()
  try {
    const original = new Replica(await create())
    const initialFields = instanceFieldsOf(original)
    const middle = Math.ceil(Math.min(log.length, MAX_COMMANDS) / 2)
    // Check midway too, because a workload may end by deleting its records.
    for (const commands of [log.slice(0, middle), log.slice(middle, MAX_COMMANDS)]) {
      const returned = objectsIn(await original.applyAll(commands))
      for (const object of objectsOfState(original)) {
        if (returned.has(object) && !Object.isFrozen(object)) warnings.add(SHARED_RESULT_WARNING)
      }
    }
    if (digest !== null) return warnings
    const restored = new Replica(await create())
    const bytes = await original.snapshot()
    await restored.restore(bytes, original, bytes.length)
    const restoredFields = instanceFieldsOf(restored)
    const names: string[] = []
    for (const [name, texts] of instanceFieldsOf(original)) {
      // A field that `apply` never changed isn't state, but a path or a handle, for example.
      if ([initialFields, restoredFields].some((fields) => isDeepStrictEqual(fields.get(name), texts))) continue
      names.push(`\`${name}\``)
    }
    if (names.length > 0) warnings.add([RESTORE_WARNING, ...names].join(ITEM))
  } catch {
    // The other checks report a broken contract, and a state that can't be inspected is no fault.
  }
  return warnings
}

/** Returns the distinct values of each field among the instances of each class, by a name such as `Account.history`. */
function instanceFieldsOf(replica: Replica): ReadonlyMap<string, ReadonlySet<string>> {
  const fields = new Map<string, Set<string>>()
  for (const object of objectsOfState(replica)) {
    if (isPlainObject(object) || Array.isArray(object)) continue
    for (const [key, value] of ownStateOf(object)) {
      const name = `${object.constructor.name}.${key}`
      fields.getOrInsert(name, new Set()).add(textOfState(value))
    }
  }
  return fields
}

/** Skips the parts on disk, whose fields hold handles and write buffers. */
function objectsOfState({ stateMachine }: Replica): ReadonlySet<object> {
  const parts = [...partsByPath(stateMachine).values()]
  return objectsIn(parts.filter((part) => !Reflect.get(part, 'disk')).flatMap(childrenOf))
}

/** Returns the objects that can be reached from the values. Byte arrays are left out, because they can't be frozen. */
function objectsIn(values: readonly unknown[]): ReadonlySet<object> {
  const objects = new Set<object>([values])
  for (const object of objects) {
    if (objects.size > MAX_OBJECTS) throw new UntestableError('the state is too large to inspect')
    for (const child of childrenOf(object)) if (isObject(child) && !ArrayBuffer.isView(child)) objects.add(child)
  }
  return objects
}

function childrenOf(object: object): unknown[] {
  const collection = isMap(object) || isSet(object) || Array.isArray(object) ? object : ownStateOf(object)
  return Array.from<unknown>(collection.values())
}
