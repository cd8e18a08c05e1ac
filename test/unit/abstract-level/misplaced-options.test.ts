// Tests that a ReplicatedLevel refuses, or warns of, its own options where they would be ignored.
import { expect, it } from 'vitest'
import { Driver } from '../../support/level-driver.js'
import { recordWarnings } from '../../support/process-warnings.js'
import { errorOf } from '../../support/test-cluster.js'

const CALLS: Record<string, (level: any, options: object) => unknown> = {
  get: (level, options) => level.get('a', options),
  getSync: (level, options) => level.getSync('a', options),
  getMany: (level, options) => level.getMany(['a'], options),
  has: (level, options) => level.has('a', options),
  keys: (level, options) => level.keys(options).all(),
  put: (level, options) => level.put('a', '', options),
  del: (level, options) => level.del('a', options),
  batch: (level, options) => level.batch([{ type: 'del', key: 'a' }], options),
  putOperation: (level, options) => level.batch([{ type: 'put', key: 'a', value: '', ...options }]),
  delOperation: (level, options) => level.batch([{ type: 'del', key: 'a', ...options }]),
  chainedDel: (level, options) => level.batch().del('a', options).write(),
  chainedWrite: (level, options) => level.batch().put('a', '').write(options),
  clear: (level, options) => level.clear(options),
  update: (level, options) => level.update('a', () => '', options),
  transact: (level, options) => level.transact(async () => [], options),
  changes: (level, options) => level.changes(options),
  snapshot: (level, options) => level.snapshot(options),
  sublevel: (level, options) => level.sublevel('inner', options),
  open: (level, options) => level.open(options),
}
const ALL = Object.keys(CALLS)
const WRITES = ['put', 'del', 'batch', 'putOperation', 'delOperation', 'chainedDel', 'chainedWrite']
const except = (...names: string[]) => ALL.filter((name) => !names.includes(name))

it.each(ALL)('%s ignores a misplaced consistency and timeoutMs, and warns once of each', async (call) => {
  const warnings = recordWarnings()
  const driver = await Driver.open()
  for (const isSublevel of [false, true]) {
    const db = driver.level('db', { consistency: 'local' })
    const level = isSublevel ? db.sublevel('sub') : db
    await level.open()
    for (let round = 0; round < 2; round++) await CALLS[call]!(level, { consistency: 'lease', timeoutMs: 5 })
    expect(warnings.splice(0)).toEqual([
      expect.stringMatching(/^consistency .* ignored: pass it to new ReplicatedLevel/),
      expect.stringMatching(/^timeoutMs .* ignored: pass it to new ReplicatedLevel/),
    ])
  }
})

it.each([
  ['track', true, 'snapshot()', except('snapshot')],
  ['ttlMs', 5, 'put, update, batch', except('put', 'batch', 'putOperation', 'chainedWrite', 'update')],
  ['ifUnchanged', null, 'put, del or batch', except(...WRITES, 'clear')],
  ['snapshot', null, 'as ifUnchanged', WRITES],
])(
  'a ReplicatedLevel and its sublevels refuse a misplaced %s, and name the calls that take it',
  async (name, value, place, calls) => {
    const db = (await Driver.open()).level('db', { consistency: 'local' })
    for (const level of [db, db.sublevel('sub')]) {
      await level.open()
      const refused: string[] = []
      for (const [call, make] of Object.entries(CALLS)) {
        try {
          await make(level, { [name]: value ?? db.snapshot({ track: true }) })
        } catch (error: any) {
          if (error.code === 'RAFT_INVALID_OPTION' && error.message.includes(place)) refused.push(call)
          else expect(calls).not.toContain(call)
        }
      }
      expect(refused).toEqual(calls)
    }
  },
)

it('a ReplicatedLevel accepts one options object for reads and writes if none of its own options is ignored', async () => {
  const settings = { consistency: 'local', timeoutMs: 5_000 } as const
  const db = (await Driver.open()).level('db', settings)
  await db.open()
  const tracking = db.snapshot({ track: true })
  for (const options of [
    { ...settings, track: 'id', sync: true, ttlMs: undefined },
    { snapshot: db.snapshot() },
    { snapshot: tracking, ifUnchanged: tracking },
  ]) {
    await db.get('read', options as object)
    for (const call of WRITES) await CALLS[call]!(db, options)
    expect(await db.get('a')).toBe('')
  }
})

it('new ReplicatedLevel refuses ttlMs, and transact refuses a sublevel', async () => {
  const driver = await Driver.open()
  expect(() => driver.level('db', { ttlMs: 5 } as never)).toThrow(/ttlMs is not an option of new ReplicatedLevel/)
  const db = driver.level()
  const error = await errorOf(CALLS['transact']!(db, { sublevel: db.sublevel('sub') }) as Promise<void>)
  expect(error.message).toContain("call the sublevel's transact")
})

it('an iterator with a misplaced option that is created while a ReplicatedLevel opens fails no other call', async () => {
  const db = (await Driver.open()).level()
  const keys = errorOf(db.keys({ ttlMs: 5 } as object).all())
  const written = db.put('a', '')
  await db.open()
  await written
  expect(await keys).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
})
