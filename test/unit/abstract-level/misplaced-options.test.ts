// Tests that a ReplicatedLevel refuses options where they would be ignored, unless a hook takes them.
import { describe, expect, it } from 'vitest'
import { Driver } from '../../support/level-driver.js'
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

it.each([
  ['consistency', 'lease', 'pass it to new ReplicatedLevel', except(...WRITES, 'clear')],
  ['consistency', 'strong', 'pass it to new ReplicatedLevel', ALL],
  ['timeoutMs', 5, 'pass it to new ReplicatedLevel', ALL],
  ['ifVersion', 0, 'use update', ALL],
  ['ephemeral', true, 'use ttlMs', ALL],
  ['ttl', 5, 'use ttlMs', ALL],
  ['prefix', 'a', 'use gte and lt', ALL],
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
    { ephemeral: false, ifVersion: undefined, ttl: 0, prefix: '', own: 1 },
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

it.each(['local', 'lease'])('a linearizable database accepts the consistency %s in every call', async (consistency) => {
  const db = (await Driver.open()).level()
  await db.open()
  for (const call of except('getSync')) await CALLS[call]!(db, { consistency })
  expect(await db.get('a', { consistency } as object)).toBe('')
})

it('a refused clear, put or batch changes nothing', async () => {
  const db = (await Driver.open()).level()
  await db.put('a', 'kept')
  const calls = [
    db.clear({ prefix: 'cache:' } as object),
    db.put('a', 'lost', { ifVersion: 0 } as object),
    db.batch([{ type: 'del', key: 'a' }, { type: 'put', key: 'b', value: '', ttl: 5 } as never]),
  ]
  for (const error of await Promise.all(calls.map(errorOf))) {
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  }
  expect(await db.iterator().all()).toEqual([['a', 'kept']])
})

describe('hooks', () => {
  /** Returns a database and a nested sublevel, of which one has the prewrite hook. */
  async function hooked(where: string, hook: (operation: any, batch: any) => void) {
    const db = (await Driver.open()).level()
    const outer = db.sublevel('outer')
    const sublevel = outer.sublevel('inner')
    const levels: Record<string, any> = { database: db, parent: outer, sublevel }
    levels[where].hooks.prewrite.add(hook)
    await sublevel.open()
    return { db, sublevel, hooks: levels[where].hooks }
  }

  it.each(['database', 'parent', 'sublevel'])(
    'a write accepts the ttl that the hook of its %s reads, until the hook is deleted',
    async (where) => {
      const seen: unknown[] = []
      const hook = ({ type, ttl }: any, batch: any): void => {
        seen.push(ttl)
        if (type === 'put') batch.add({ type: 'put', key: 'deadline', value: String(ttl) })
      }
      const { sublevel, hooks } = await hooked(where, hook)
      const calls = WRITES.filter((call) => call !== 'chainedWrite')
      for (const call of calls) await CALLS[call]!(sublevel, { ttl: 5 })
      expect(seen).toEqual(calls.map(() => 5))
      hooks.prewrite.delete(hook)
      await expect(CALLS['put']!(sublevel, { ttl: 5 })).rejects.toThrow('ttl is not an option of put')
    },
  )

  it('a batch accepts an option that a hook reads only from its puts', async () => {
    const { db } = await hooked('database', (operation) => {
      if (operation.type === 'put') operation.key = operation.prefix + operation.key
    })
    await db.batch(
      [
        { type: 'del', key: 'a' },
        { type: 'put', key: 'b', value: '' },
      ],
      { prefix: 'x:' } as object,
    )
    await db
      .batch()
      .put('c', '', { prefix: 'y:' } as object)
      .write()
    expect(await db.keys().all()).toEqual(['x:b', 'y:c'])
  })

  it("a database with a hook still refuses the options that the hook doesn't read or see", async () => {
    const { db } = await hooked('database', ({ prefix }) => void prefix)
    for (const call of WRITES) await expect(CALLS[call]!(db, { ttl: 5 })).rejects.toThrow('ttl is not an option')
    await expect(db.clear({ prefix: 'a' } as object)).rejects.toThrow('prefix is not an option of clear')
  })

  it('the newsub and postopen hooks get an option that is otherwise refused', async () => {
    const db = (await Driver.open()).level()
    const seen: unknown[] = []
    db.hooks.postopen.add(async ({ ttl }: any) => void seen.push(ttl))
    db.hooks.newsub.add((_, { ttl }: any) => void seen.push(ttl))
    await db.open({ ttl: 1 } as object)
    db.sublevel('sub', { ttl: 2 } as object)
    expect(seen).toEqual([1, 2])
  })
})
