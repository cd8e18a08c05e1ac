// The sequential specification of a ReplicatedLevel, for the linearizability checker. Each operation stays within one
// group of keys, so groups are checked independently, while batches, conditions and ranges still span several keys.

/** The keys in each key group, in sorted order. */
export const KEYS = ['a', 'b', 'c', 'd']
/** A further key in each group, outside all ranges. It may expire at any time, but then on every replica. */
export const EXPIRING_KEY = 'e'

/**
 * @typedef {Record<string, string | null>} Values - by key; null for a key that is missing or gets deleted
 * @typedef {object} Input
 * @property {string} type
 * @property {string} group
 * @property {string} [key] - of `get`, `put`, `del` and `update`
 * @property {string} [value] - of `put` and `update`
 * @property {number} [ttlMs] - of `put`; longer than any run, except for EXPIRING_KEY
 * @property {string[]} [keys] - what `snapshot` reads
 * @property {Values} [writes] - of `batch`, `largeBatch` and `conditional`
 * @property {Values} [expected] - of `conditional`: what the client's snapshot has read
 * @property {{ gt?: string, gte?: string, lt?: string, lte?: string, limit: number }} [range]
 */

/**
 * Returns the value that `update` writes. It includes the previous value, so that a lost or repeated update is
 * detected.
 */
export function updated(previous, value) {
  return `${value}<${previous?.split('<')[0] ?? 'none'}`
}

const READS = {
  get: (state, { key }) => state[key],
  expiringGet: (state, { key }) => state[key],
  snapshot: (state, { keys }) => keys.map((key) => state[key]),
  range: (state, { range }) => entriesIn(state, range).slice(0, range.limit),
  reverseRange: (state, { range }) => entriesIn(state, range).reverse().slice(0, range.limit),
}

/** The model of each write operation, which returns the changed keys and the operation's output. */
const WRITES = {
  put: (_, { key, value }) => [{ [key]: value }, true],
  del: (_, { key }) => [{ [key]: null }, true],
  batch: (_, { writes }) => [writes, true],
  largeBatch: (_, { writes }) => [writes, true],
  conditional(state, { expected, writes }) {
    const isUnchanged = Object.entries(expected).every(([key, value]) => state[key] === value)
    return [isUnchanged ? writes : {}, isUnchanged]
  },
  update(state, { key, value }) {
    const next = updated(state[key], value)
    return [{ [key]: next }, next]
  },
}

export const TYPES = [...Object.keys(READS), ...Object.keys(WRITES)]

/** @param {Input} input */
export function isRead({ type }) {
  return type in READS
}

/** @type {import('helios-raft/testing').LinearizabilityModel<Values, Input, unknown>} */
export const model = {
  init: () => Object.fromEntries([...KEYS, EXPIRING_KEY].map((key) => [key, null])),
  key: ({ group }) => group,
  step(state, input, output) {
    if (showsExpiry(input, output)) return { ...state, [EXPIRING_KEY]: null }
    const [writes, result] = isRead(input) ? [{}, READS[input.type](state, input)] : WRITES[input.type](state, input)
    return output === undefined || JSON.stringify(output) === JSON.stringify(result) ? { ...state, ...writes } : null
  },
  effect: (input, output) => ((isRead(input) && !showsExpiry(input, output)) || output === false ? 'none' : 'depends'),
}

function showsExpiry({ type }, output) {
  return type === 'expiringGet' && output === null
}

function entriesIn(state, { gt, gte, lt, lte }) {
  const isAbove = (key) => (gt === undefined ? key >= gte : key > gt)
  const isBelow = (key) => (lt === undefined ? key <= lte : key < lt)
  return Object.entries(state).filter(([key, value]) => value !== null && isAbove(key) && isBelow(key))
}
