// What the proxies of plain objects and of arrays have in common: they refuse whatever effects can't express.
import { asMisuse } from '../values/misuse.js'

/** Throws the TypeError for an operation on a view. */
export function refuseOperation(operation: string, advice: string): never {
  throw asMisuse(new TypeError(`a transaction can't ${operation}: ${advice}`))
}

export function refuseNewPrototype(): never {
  return refuseOperation('change a prototype in the state', 'store a new object instead')
}

export function refuseFreezing(): never {
  return refuseOperation(
    'freeze or seal an object of the state',
    'use copyValue first; for immer, call setAutoFreeze(false)',
  )
}

/** Describes an ordinary field. */
export function descriptorOf(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true }
}

/** @throws TypeError unless the descriptor gives a value to a field that will be an ordinary one */
export function checkDescriptor(descriptor: PropertyDescriptor, fieldExists: boolean): void {
  // An existing field keeps the attributes that aren't given.
  const { writable = fieldExists, enumerable = fieldExists, configurable = fieldExists } = descriptor
  if ('value' in descriptor && writable && enumerable && configurable) return
  refuseOperation('define an accessor, or a hidden or read-only property', 'assign an ordinary field')
}
