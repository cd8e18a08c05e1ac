// A short run of `npm run crash` on the built package: real kills of processes that write to a log store, bit flips and
// other corruption in the files of a closed store (H1, H79, H80, H81, H84), rolled-back disks in a cluster (H131), and
// kills of nodes that have states on disk or run transactions.
import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { SEED } from '../../support/seed.js'

const PROGRAM = fileURLToPath(new URL('../../tools/dist/crash/crash-main.js', import.meta.url))

/** How the summary of each store's run begins. It shows which format a LevelDB log had. */
const STORES: Readonly<Record<string, string>> = {
  level: 'store=level batchRecords=[1-9]\\d*',
  'level-unbatched': 'store=level-unbatched batchRecords=0',
  wal: 'store=wal',
}

async function crash(...args: readonly string[]) {
  const program = spawn(process.execPath, [PROGRAM, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  const exit = new Promise((resolve) => program.on('exit', resolve))
  const [stdout, stderr] = await Promise.all([text(program.stdout), text(program.stderr)])
  return { code: await exit, stdout, stderr }
}

test.each(Object.keys(STORES))(
  'the %s store loses no acknowledged write and invents no entry when its writer is killed',
  async (store) => {
    const { code, stdout, stderr } = await crash('--store', store, '--kills', '8', '--seed', String(SEED))
    expect(stdout, stderr).toMatch(new RegExp(`^${STORES[store]} kills=8 acknowledged=[1-9]\\d* lost=0 invented=0\n$`))
    expect(code).toBe(0)
  },
)

test.each(Object.keys(STORES))(
  'a bit flipped in the files of the %s log store is reported as corruption, unless it falls in unused bytes, and never silently changes the log',
  async (store) => {
    const { code, stdout, stderr } = await crash('--store', store, '--flips', '150', '--seed', String(SEED))
    expect(stdout, stderr).toMatch(
      new RegExp(`^${STORES[store]} flips=150 reported=[1-9]\\d* unused=\\d+ lost=0 invented=0\n$`),
    )
    expect(code).toBe(0)
  },
)

// Together, the seeds roll back a follower and a leader, with and without restarts, and also kill a follower and a
// leader.
test.each([
  ['level', '13'],
  ['wal', '3'],
])(
  'a node whose %s store is rolled back catches up, and no write is lost',
  async (store, seed) => {
    const { code, stdout, stderr } = await crash('--store', store, '--put-backs', '2', '--seed', seed)
    expect(stdout, stderr).toMatch(
      new RegExp(`^store=${store} putBacks=2 repaired=2 acknowledged=[1-9]\\d* lost=0 invented=0\n$`),
    )
    expect(code).toBe(0)
  },
  240_000,
)

// Fifteen rounds are enough to reach every kill point.
// Parity: E robustness panic commit
test('when nodes with on-disk states are killed around commits and restores, each command is applied once, and each retry gets the original answer', async () => {
  const { code, stdout, stderr } = await crash('--state-kills', '15')
  expect(stdout, stderr).toMatch(
    /\nstore=wal stateKills=15 acknowledged=[1-9]\d* retries=[1-9]\d* skipped=[1-9]\d* violations=0\n$/,
  )
  expect(code).toBe(0)
}, 900_000)

test('when nodes that run transactions are killed, each acknowledged call took effect once, and no rejected one did', async () => {
  const { code, stdout, stderr } = await crash('--transaction-kills', '3', '--store', 'wal')
  expect(stdout, stderr).toMatch(/^store=wal transactionKills=3 ofLeader=[1-3] .*writes=[1-9].* violations=0\n$/)
  expect(code).toBe(0)
}, 240_000)

test.each(Object.keys(STORES))(
  'damage to the files of the %s log store is reported as RAFT_CORRUPTION or is harmless, and never loses data silently',
  async (store) => {
    const { code, stdout, stderr } = await crash('--store', store, '--damage')
    expect(stdout, stderr).toMatch(new RegExp(`\n${STORES[store]} damages=[1-9]\\d* lost=0\n$`))
    expect(code).toBe(0)
    expect(new Set(stdout.match(/RAFT_[A-Z_]+/g))).toEqual(new Set(['RAFT_CORRUPTION']))
  },
  // Each of about fifty kinds of corruption needs its own process.
  240_000,
)

test('the crash test tool (npm run crash) exits with code 2 and lists the valid values when --store is unknown', async () => {
  const { code, stdout, stderr } = await crash('--store', 'paper')
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
  expect(stderr).toContain("unknown --store 'paper': use level, level-unbatched or wal")
})
