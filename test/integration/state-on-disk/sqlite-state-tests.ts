// Tests the example's `SqliteState` with other schemas than the bank's. sqlite-bank.long.test.ts loads these tests on a
// Node.js that has `node:sqlite`.
import { readdirSync } from 'node:fs'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import * as fc from 'fast-check'
import { simulate, testStateMachine } from 'helios-raft/testing'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Row } from '../../../examples/state-on-disk/src/sqlite-connection.js'
import { SqliteState, type SqliteStateOptions } from '../../../examples/state-on-disk/src/sqlite-state.js'
import { tempDirectory } from '../../support/temp-directory.js'

type Migrations = SqliteStateOptions['migrations']

const BLOG = `
  CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, loud AS (upper(name)), since DEFAULT CURRENT_TIMESTAMP);
  CREATE UNIQUE INDEX names ON users (name);
  CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE, body);
  CREATE TRIGGER welcome AFTER INSERT ON users BEGIN INSERT INTO posts VALUES (new.id, 'hello'); END;
  CREATE VIEW feed AS SELECT posts.rowid AS post, id, loud FROM posts JOIN users ON id = author ORDER BY post`
const ADD_KARMA = 'ALTER TABLE users ADD karma DEFAULT 7'

const addUser = (name: string): string => `INSERT INTO users (name) VALUES ('${name}')`
const removeUser = (name: string): string => `DELETE FROM users WHERE name = '${name}'`
const userName = fc.constantFrom('ann', 'bob', 'cid')
const command = fc.array(fc.oneof(userName.map(addUser), userName.map(removeUser)), { maxLength: 2 })

/** A state whose commands are lists of statements. */
class SqlState extends SqliteState<readonly string[], boolean> {
  constructor(migrations: Migrations) {
    super({ fileName: 'test.db', migrations })
  }

  protected override execute(statements: readonly string[]): boolean {
    return this.attempt(() => {
      for (const sql of statements) this.query(sql)
    })
  }

  rows(sql: string): Row[] {
    return this.query(sql)
  }
}

async function open(migrations: Migrations, folder: string = tempDirectory()): Promise<SqlState> {
  const state = new SqlState(migrations)
  await state.disk.open({ folder, reportCorruption: vi.fn() })
  onTestFinished(() => state.disk.close())
  return state
}

async function commit(state: SqlState, index: number): Promise<void> {
  await state.disk.commit({ index, receipt: Uint8Array.of(index), keepAfter: 0 })
}

/** Returns a state that has only its snapshot in common with `source`. */
async function restoredFrom(source: SqlState): Promise<SqlState> {
  await commit(source, 1)
  const target = await open(['CREATE TABLE replaced (id)'])
  await target.restore(source.snapshot())
  await commit(target, 2)
  return target
}

it('a SqliteState with a migration passes testStateMachine without a digest', async () => {
  const test = testStateMachine(() => new SqlState([BLOG, ADD_KARMA]), { command, seed: 1, numRuns: 5 })
  await expect(test).resolves.toBeUndefined()
}, 120_000)

it('a SqliteState passes simulate without a digest, while a crashed node catches up', async () => {
  const workload = (await fc.sample(command, { numRuns: 40, seed: 1 })).map((sampled, at) => ({
    atMs: 1_000 + at * 200,
    client: 0,
    on: 'any' as const,
    action: { type: 'propose' as const, command: sampled },
  }))
  const { history } = await simulate({
    stateMachine: () => new SqlState([BLOG, ADD_KARMA]),
    cluster: { voters: 3, options: { snapshot: { everyEntries: 5, trailingEntries: 0 } } },
    workload,
    faults: {
      faults: [
        { atMs: 1_500, type: 'crash', node: 'n1' },
        { atMs: 8_000, type: 'restart', node: 'n1' },
      ],
    },
    seed: 1,
  })
  expect(history.filter(({ outcome }) => outcome === 'ok').length).toBeGreaterThan(10)
}, 120_000)

it('a restored SqliteState keeps rowids, counters, indexes, views, triggers and foreign keys', async () => {
  const source = await open([BLOG])
  source.apply([addUser('ann'), addUser('bob'), addUser('cid'), removeUser('ann'), removeUser('cid')])
  const target = await restoredFrom(source)

  expect(target.apply([addUser('bob')])).toBe(false)
  expect(target.apply(["INSERT INTO posts VALUES (99, 'no author')"])).toBe(false)
  target.apply([addUser('dan')])
  expect(target.rows('SELECT * FROM feed')).toEqual([
    { post: 2, id: 2, loud: 'BOB' },
    { post: 3, id: 4, loud: 'DAN' },
  ])
})

it('a restored SqliteState has the exact type and bytes of every value', async () => {
  const source = await open(['CREATE TABLE "odd "" name" (rowid)'])
  const numbers = ['1', '1.0', '0.1 + 0.2', '9e999', '9223372036854775807', '-9223372036854775808']
  const others = ['NULL', "''", "'1'", "'böb'", "CAST(x'6100ff' AS TEXT)", "x''", "x'7400ff'", 'zeroblob(70000)']
  source.apply([...others, ...numbers].map((value) => `INSERT INTO "odd "" name" VALUES (${value})`))
  const select = 'SELECT oid, typeof(rowid), quote(rowid), hex(rowid) FROM "odd "" name" ORDER BY oid'
  expect((await restoredFrom(source)).rows(select)).toEqual(source.rows(select))
})

it('a restored SqliteState finds old and new rows in a full-text index', async ({ skip }) => {
  const probe = await open([BLOG])
  skip(probe.rows("SELECT 1 FROM pragma_module_list WHERE name = 'fts5'").length === 0, 'this Node.js has no FTS5')
  const source = await open(['CREATE VIRTUAL TABLE pages USING fts5 (body)'])
  source.apply(["INSERT INTO pages VALUES ('red nuts'), ('green bolts')"])
  const target = await restoredFrom(source)
  target.apply(["INSERT INTO pages VALUES ('blue bolts')"])
  expect(target.rows("SELECT rowid FROM pages('bolts') ORDER BY rowid")).toEqual([{ rowid: 2 }, { rowid: 3 }])
})

it("a restored SqliteState keeps its own receipts instead of the sender's, and ends its snapshot in progress", async () => {
  const source = await open([BLOG])
  await commit(source, 5)
  const target = await open([BLOG])
  await commit(target, 1)
  const snapshot = target.snapshot()
  await snapshot.next()

  await target.restore(source.snapshot())
  await commit(target, 6)

  expect(target.rows('SELECT at FROM receipts ORDER BY at')).toEqual([{ at: 1 }, { at: 6 }])
  await expect(snapshot.next()).rejects.toThrow('closed during the snapshot')
})

it('a SqliteState leaves no files of a restore that failed or was never committed', async () => {
  const folder = tempDirectory()
  const state = await open([BLOG], folder)
  const files = readdirSync(folder)
  const snapshot = await buffer(state.snapshot())
  await expect(state.restore(Readable.from([snapshot.subarray(0, -1)]))).rejects.toThrow('within a record')
  expect(readdirSync(folder)).toEqual(files)

  await state.restore(Readable.from([snapshot]))
  await state.disk.close()
  await open([BLOG], folder)
  expect(readdirSync(folder)).toEqual(files)
})

it('a SqliteState migrates at the first command of the new version, and survives an early query', async () => {
  const state = await open([BLOG, ADD_KARMA])
  state.apply([addUser('ann')], { index: 1, term: 1, timestamp: 0, version: 1 })
  expect(() => state.rows('SELECT karma FROM users')).toThrow('no such column')
  expect(state.rows('SELECT * FROM users')).toHaveLength(1)

  state.apply([], { index: 2, term: 1, timestamp: 0, version: 2 })
  expect(state.rows('SELECT * FROM users')).toMatchObject([{ karma: 7 }])
  expect((await restoredFrom(state)).schemaVersion()).toBe(2)
})

it("DEFAULT CURRENT_TIMESTAMP gives each entry's log time in a SqliteState", async () => {
  const state = await open([BLOG])
  for (const index of [1, 2]) {
    state.apply([removeUser('ann'), addUser('ann')], { index, term: 1, timestamp: Date.UTC(2001, 1, 3, 4, 5, index) })
    expect(state.rows('SELECT since FROM users')).toEqual([{ since: `2001-02-03 04:05:0${index}` }])
  }
})

it("a SqliteState's attempt undoes only the statements of a violation, and throws if the transaction is lost", async () => {
  const state = await open([BLOG])
  state.apply([addUser('ann')])
  expect(state.apply([addUser('bob'), addUser('ann')])).toBe(false)
  expect(state.rows('SELECT name FROM users')).toEqual([{ name: 'ann' }])
  expect(() => state.apply(["INSERT OR ROLLBACK INTO users (name) VALUES ('ann')"])).toThrow('SQLite failed earlier')
})

it('a SqliteState refuses a migration that relies on turning foreign keys off', () => {
  expect(() => new SqlState([BLOG, 'PRAGMA foreign_keys=OFF; DROP TABLE users'])).toThrow(/DROP TABLE would delete/)
})

it('a value of the wrong type fails only its own query or command in a SqliteState', async () => {
  const state = await open([BLOG])
  expect(() => state.rows("SELECT * FROM users LIMIT 'many'")).toThrow(/mismatch/)
  expect(state.apply(["INSERT INTO users (id) VALUES ('one')"])).toBe(false)
  expect(state.apply([addUser('ann')])).toBe(true)
})

it('a SqliteState refuses a query with a second statement, but not one with a trailing comment', async () => {
  const state = await open([BLOG])
  expect(() => state.rows('SELECT 1; SELECT 2')).toThrow(/one statement/)
  expect(state.rows("\n SELECT 'é;' AS text; -- a comment\n")).toEqual([{ text: 'é;' }])
})

it('a SqliteState restores a row whose check against the clock no longer holds', async () => {
  const source = await open(['CREATE TABLE tasks (due CHECK (due > CURRENT_TIMESTAMP))'])
  expect(source.apply(["INSERT INTO tasks VALUES ('1980-01-01')"])).toBe(true)
  expect((await restoredFrom(source)).rows('SELECT due FROM tasks')).toEqual([{ due: '1980-01-01' }])
})
