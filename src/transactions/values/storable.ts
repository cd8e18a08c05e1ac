// Decides which values transactions can carry and store, and words the refusal of the others. They are the values of a
// snapshot, except objects as keys, and arrays with holes or named properties.
import { isObject, isPromise, withArticle } from '../../base/values.js'
import { classOf, type Kind, kindOfObject } from '../../node/application/plain-data.js'
import { isLongPlainArray } from '../../state-machines/long-arrays.js'
import { findLostProperty } from '../../state-machines/state-table.js'
import { asMisuse } from './misuse.js'

/** The kinds of objects that can be stored. */
export type StorableKind = Exclude<Kind, 'KeyedArray'>

/** Stands for a missing item of an array. */
export const HOLE: unique symbol = Symbol('hole')

/** For this key, a proxy of the state returns a shallow copy. Reading it through its traps takes ten times as long. */
export const SHALLOW_COPY: unique symbol = Symbol('shallow copy')

const USE_PLAIN_DATA = 'use only primitives, plain objects, arrays, Map, Set, Date, Uint8Array and Buffer'

/**
 * Returns the kind of an object, without checking the values in it.
 * @throws TypeError if it can't be stored
 */
export function storableKindOf(object: object): StorableKind {
  const kind = isLongPlainArray(object) ? 'Array' : kindOfObject(object)
  if (kind === null || kind === 'KeyedArray') return refuseValue(object)
  const problem = findLostProperty(object, kind, true)
  if (problem !== null) refuse(`an object that ${problem}`, 'copy its data into the ordinary fields of a plain object')
  return kind
}

/** @throws TypeError if this can't be a key of a Map or a member of a Set */
export function checkKey(key: unknown): void {
  if (isObject(key)) refuse('an object as a key of a Map or a member of a Set', 'use a primitive, such as its id')
  if (typeof key === 'function' || typeof key === 'symbol') refuseValue(key)
}

/** Throws the TypeError for a function, a symbol, a hole, an irregular array or an instance of another class. */
export function refuseValue(value: unknown): never {
  if (value === HOLE || (Array.isArray(value) && kindOfObject(value) === 'KeyedArray')) {
    refuse('an array with holes or named properties', 'use Array.from(array), and remove items with splice')
  }
  if (isPromise(value)) refuse('a promise', 'await it before the call, and pass its value')
  if (!isObject(value)) return refuse(`a ${typeof value}`)
  if (value instanceof Iterator) refuse('an iterator', 'collect its items with [...iterator]')
  return refuse(`an instance of a class (${withArticle(classOf(value))})`, `${USE_PLAIN_DATA}, such as { ...value }`)
}

function refuse(what: string, advice: string = USE_PLAIN_DATA): never {
  throw asMisuse(new TypeError(`transactions can't replicate ${what}: ${advice}`))
}
