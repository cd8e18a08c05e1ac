// The program and the calls that wrote test/golden/transactions-1. They use every kind of value, effect and outcome.
// The transactions are deterministic, so running them on plain data gives what the files must hold. Never change what
// they compute. transactions-1.d.mts documents the exports.

export function initialState() {
  return {
    values: {},
    records: new Map([
      ['ann', { cents: 1, tags: ['new'] }],
      ['bob', { cents: 2, tags: [] }],
      ['cat', { cents: 3, tags: [] }],
    ]),
    names: new Set(['ann', 1, null]),
    list: [0, 1, 2, { at: 3 }, 4, 5, 6, 7],
    openedAt: new Date(0),
    bytes: Uint8Array.of(1, 2, 3),
    obsolete: true,
  }
}

export function addedFields() {
  return { audit: new Map([[1n, 'added']]) }
}

export const TRANSACTIONS = {
  store(state, { name, value }) {
    state.values[name] = value
    return value
  },
  // The checksum of these effects covers every kind of value.
  rotate({ values }) {
    const names = Object.keys(values)
    const old = Object.values(values)
    for (const [at, name] of names.entries()) values[name] = old.at(at - 1)
  },
  editCollections({ records, names }) {
    const ann = records.get('ann')
    ann.cents += 10
    delete ann.tags
    records.delete('ann')
    records.delete('cat')
    records.set('ann', ann).set(7n, { cents: 0 }).set(undefined, null).set(Number.NaN, 'NaN')
    names.delete(1)
    names.add(2n).add('ä値🎈')
  },
  editList({ list }) {
    list[0] = 'first'
    list.splice(2, 1, 'x', 'y')
    list[4].at = 4
    list.splice(6, 1)
    list.push([list[4]])
  },
  editLeaves({ openedAt, bytes }) {
    openedAt.setTime(1_700_000_000_000)
    bytes[1] = 255
  },
  share(state) {
    const created = { owner: state.records.get('bob') }
    state.shared = [created, created]
    delete state.obsolete
  },
  refuse(state, cents) {
    state.list.length = 0
    const stack = 'RangeError: too much\n    at refuse (bank.js:1:1)'
    throw Object.assign(new RangeError('too much'), { stack, cents, limit: new Map([['day', 5n]]) })
  },
  count: ({ records }) => records.size,
  record({ audit }, text) {
    return audit.set(2n, text).size
  },
}

export function apply(state, text) {
  state.list.push(text)
}

export function earlierCalls() {
  const stores = Object.entries(everyValue()).map(([name, value]) => ['store', { name, value }, `key of ${name}`])
  return [...stores, ['refuse', 9n, 'key ä値🎈'], ['count', undefined, 'key without input']]
}

export function laterCalls() {
  const edits = ['rotate', 'editCollections', 'editList', 'editLeaves', 'share', 'count']
  return [...edits.map((name) => [name, undefined]), ['refuse', 1], ['record', 'later', 'later key']]
}

function everyValue() {
  const shared = { isShared: true }
  const cyclic = { items: [] }
  cyclic.items.push(cyclic)
  return {
    null: null,
    undefined: undefined,
    true: true,
    false: false,
    integer: -7,
    fraction: 0.1,
    large: 2 ** 53,
    negativeZero: -0,
    notANumber: Number.NaN,
    infinity: Number.POSITIVE_INFINITY,
    negativeInfinity: Number.NEGATIVE_INFINITY,
    bigint: -(2n ** 70n),
    text: '"\\\n ä値🎈',
    longText: 'long '.repeat(100),
    object: { z: 1, a: { 2: 'two' }, ['__proto__']: 'a key' },
    withoutPrototype: Object.assign(Object.create(null), { b: 1 }),
    array: [1, [undefined], []],
    longArray: Array.from({ length: 70 }, (_, at) => at),
    map: new Map([
      ['b', { n: 1 }],
      [1, 2n],
    ]),
    set: new Set(['b', true, undefined]),
    date: new Date(1_600_000_000_000),
    invalidDate: new Date(Number.NaN),
    uint8Array: Uint8Array.of(0, 255),
    buffer: Buffer.from('bytes'),
    shared: [shared, shared],
    cyclic,
  }
}
