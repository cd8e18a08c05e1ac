// Takes the service of the embedding guide through the manual's incidents, with nothing but `helios-raft` commands.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { embeddedService } from './embedded-service.js'
import { cleanUp, root, run } from './samples.js'
import { type Release, releaseOf } from './service-releases.js'

afterEach(cleanUp)

async function drill() {
  const service = await embeddedService()
  const { cwd, argsOf, call } = service
  const offline = (line: string) => run(cwd, [join(root, 'dist/cli/cli-main.js'), ...line.split(' ')])
  /** Runs a command with the endpoints of the members in `ids`, which are single letters. */
  const online = (ids: string, line: string) =>
    offline(`${line} --token-file admin-token --endpoints ${[...ids].map((id) => `127.0.0.1:${argsOf(id)[3]}`).join()}`)
  const succeeds = async (running: ReturnType<typeof run>): Promise<string> => {
    const { code, printed } = await running
    expect(code, printed).toBe(0)
    return printed
  }
  return {
    ...service,
    offline: (line: string) => succeeds(offline(line)),
    online: (ids: string, line: string) => succeeds(online(ids, line)),
    /** Waits until `status` has this exit code and text. */
    untilStatus(ids: string, code: number, text: RegExp) {
      let last = ''
      const check = async () => {
        const outcome = await online(ids, 'status')
        last = outcome.printed
        return outcome.code === code && text.test(last) && last
      }
      return poll(check, { timeoutMs: 60_000, description: () => `exit code ${code} and ${text}, but got:\n${last}` })
    },
    /** Starts the members in `ids` with a release, without waiting for them. */
    deploy(ids: string, release: Release): void {
      const program = releaseOf(service.page, release)
      for (const id of ids) service.launch(id, program)
    },
    add: (ids: string, id: string) => succeeds(online(ids, `members add ${id}=${argsOf(id)[1]}`)),
    wipe: (...ids: string[]) => ids.forEach((id) => rmSync(join(cwd, 'accounts', id), { recursive: true })),
    balances: (ids: string, account = 'ann') =>
      Promise.all(
        [...ids].map((id) =>
          poll(async () => ((await call(id, 'GET', `/${account}`)) as { balance?: number }).balance),
        ),
      ),
  }
}

const THREE_VOTERS = /(\n\w .* voter +(leader|follower) .*){3}\n\n/

it('an operator replaces a dead voter, rejoins a wiped disk and moves leadership', async () => {
  const { start, launch, stop, call, online, untilStatus, add, wipe, balances } = await drill()
  await start('a', 'b', 'c')
  expect(await call('a', 'POST', '/ann/1000')).toMatchObject({ ok: true })
  await untilStatus('abc', 0, THREE_VOTERS)

  await stop('SIGKILL', 'c')
  await untilStatus('ab', 1, /'c' is silent/)
  await online('abc', 'members remove c')
  launch('d')
  await untilStatus('abd', 0, /\nd /)
  await add('abd', 'd')
  expect(await untilStatus('abd', 0, THREE_VOTERS)).not.toMatch(/^c /m)

  await stop('SIGKILL', 'b')
  wipe('b')
  launch('b')
  await untilStatus('abd', 1, /refuses 'b'/)
  await online('abd', 'members remove b')
  await add('abd', 'b')
  await untilStatus('abd', 0, THREE_VOTERS)

  expect(await online('abd', 'transfer-leader b')).toContain("'b' is the leader.")
  expect(await balances('abd')).toEqual([1000, 1000, 1000])
}, 240_000)

it('an operator diagnoses and recovers a lost majority, and restores a backup that was taken under writes', async () => {
  const { start, launch, stop, call, online, offline, untilStatus, add, wipe, balances } = await drill()
  await start('a', 'b', 'c')
  let acknowledged = 0
  let isWriting = true
  const writing = (async () => {
    while (isWriting) {
      acknowledged = ((await call('a', 'POST', '/ann/1')) as { balance?: number }).balance ?? acknowledged
    }
  })()
  const beforeBackup = await poll(() => acknowledged >= 50 && acknowledged)
  await online('abc', 'backup state.backup')
  isWriting = false
  await writing
  const [total] = await balances('a')

  await stop('SIGKILL', 'b', 'c')
  wipe('b', 'c')
  for (const id of 'bc') launch(id)
  const diagnosis = await untilStatus('abc', 1, /^b .* empty [^]*^c .* empty [^]*recover/m)
  expect(diagnosis).toMatch(/volume[^]*recover/)
  expect(diagnosis).not.toContain('Ask again')
  await stop('SIGKILL', 'a', 'b', 'c')
  await offline('recover accounts/a --yes')
  wipe('b', 'c')
  await start('a', 'b', 'c')
  for (const id of 'bc') await add('abc', id)
  await untilStatus('abc', 0, THREE_VOTERS)
  expect(await balances('abc')).toEqual([total, total, total])

  await stop('SIGKILL', 'a', 'b', 'c')
  wipe('a', 'b', 'c')
  await offline('restore state.backup accounts/a --id a --yes')
  await start('a')
  const [restored] = await balances('a')
  expect(restored).toBeGreaterThanOrEqual(beforeBackup as number)
  expect(restored).toBeLessThanOrEqual(total as number)
}, 240_000)

describe('docs/how-to/repair-a-divergence.md', () => {
  type Drill = Awaited<ReturnType<typeof drill>>

  /** Returns the records of each member's backup that another's lacks, as `diff` would show them. */
  async function differingRecords({ online, offline }: Drill, ids: string, isCluster = false): Promise<string[][]> {
    const exportAll = async (): Promise<string[] | null> => {
      const texts: string[] = []
      for (const id of ids) {
        await online('abc', `backup ${id}.backup --member ${id} --force`)
        texts.push(await offline(`export ${id}.backup`))
      }
      // The page repeats backups that end at different entries, as after an election. openCluster's always may.
      const lastEntries = new Set(texts.map((text) => /up to entry (\d+)/.exec(text)![1]))
      return isCluster || lastEntries.size === 1 ? texts : null
    }
    const texts = await poll(exportAll, { retryOnError: false })
    const exports = texts.map((text) => text.split('\n').filter((line) => line.startsWith('{')))
    return exports.map((lines) => lines.filter((line) => !exports.every((other) => other.includes(line))))
  }

  function recordOfBob(value: unknown, state = 'main'): string {
    return JSON.stringify({ state, path: ['balances', 'bob'], value })
  }

  /** The section "Keep one member's state". */
  async function keepStateOf(operator: Drill, kept: string): Promise<void> {
    const { online, stop, wipe, deploy, add, untilServing, untilStatus } = operator
    const others = [...'abc'].filter((id) => id !== kept)
    await online('abc', `transfer-leader ${kept}`)
    for (const id of others) await online('abc', `members remove ${id}`)
    await online(kept, `snapshot --compact --member ${kept}`)
    await stop('SIGTERM', ...'abc')
    wipe(...others)
    for (const id of [kept, ...others]) {
      deploy(id, { credit: 'right' })
      await untilServing(id)
      if (id !== kept) await add('abc', id)
    }
    await untilStatus('abc', 0, THREE_VOTERS)
  }

  /** Starts a release that isn't deterministic, and resolves with the balance that `a` has acknowledged to Bob. */
  async function split({ deploy, untilServing, untilStatus, call }: Drill, isCluster = false): Promise<number> {
    // The fourth process is a spare.
    const ids = isCluster ? 'abcd' : 'abc'
    deploy(ids, { credit: 'randomForBob', isCluster })
    await untilServing(...ids)
    await untilStatus(ids, 0, /(.* voter .*\n){3}/)
    expect(await call('a', 'POST', '/ann/1000')).toEqual({ ok: true, balance: 1000 })
    const { balance } = (await call('a', 'POST', '/bob/1')) as { balance: number }
    await untilStatus('abc', 1, /differ in '(accounts\/)?balances'.*a \| b \| c[^]*repair-a-divergence/)
    for (const id of 'abc') expect(await call(id, 'POST', '/ann/1')).toMatchObject({ code: 'RAFT_DIVERGED' })
    return balance
  }

  it.each(['RaftNode', 'openCluster'])(
    'a rollback repairs a member with a bad release, and one with a wrong snapshot is replaced (%s)',
    async (api) => {
      const isCluster = api === 'openCluster'
      const operator = await drill()
      const { deploy, untilServing, failureOf, stop, call, online, untilStatus, add, wipe, balances } = operator
      deploy('abc', { credit: 'right', isCluster })
      await untilServing(...'abc')
      expect(await call('c', 'POST', '/ann/1000')).toEqual({ ok: true, balance: 1000 })
      await stop('SIGTERM', 'c')
      deploy('c', { credit: 'fee', isCluster })
      expect(await failureOf('c')).toMatch(/balances'[^]*repair-a-divergence[^]*RAFT_DIVERGED/)
      deploy('c', { credit: 'right', isCluster })
      expect(await balances('abc')).toEqual([1000, 1000, 1000])

      await stop('SIGTERM', 'c')
      deploy('c', { credit: 'feeForBob', isCluster })
      await untilServing('c')
      const outvoted = failureOf('c')
      expect(await call('a', 'POST', '/bob/1000')).toEqual({ ok: true, balance: 1000 })
      expect(await outvoted).toMatch(/'c' stops, because its state differs from the majority's in '\S*balances'/)
      await untilStatus('ab', 1, /differ in '\S*balances'.*a, b \| c/)

      deploy('c', { credit: 'feeForBob', onDivergence: 'report', isCluster })
      await untilServing('c')
      const records = [1000, 900].map((balance) => [recordOfBob(balance, isCluster ? 'accounts' : 'main')])
      expect(await differingRecords(operator, 'ac', isCluster)).toEqual(records)
      // The backup has left a snapshot with the wrong balance, which a rollback doesn't undo.
      await stop('SIGTERM', 'c')
      deploy('c', { credit: 'right', isCluster })
      expect(await failureOf('c')).toContain('RAFT_DIVERGED')

      for (const id of 'ab') await online('ab', `snapshot --compact --member ${id}`)
      if (!isCluster) await online('ab', 'members remove c')
      wipe('c')
      deploy('c', { credit: 'right', isCluster })
      await untilServing('c')
      if (!isCluster) await add('abc', 'c')
      await untilStatus('abc', 0, THREE_VOTERS)
      expect([await balances('abc'), await balances('abc', 'bob')].flat()).toEqual(Array(6).fill(1000))
    },
    240_000,
  )

  it('an outvoted member that was right replaces the majority, and keeps the writes that it has missed', async () => {
    const operator = await drill()
    const { deploy, untilServing, failureOf, call, balances } = operator
    deploy('ab', { credit: 'feeForBob' })
    deploy('c', { credit: 'right' })
    await untilServing(...'abc')
    const outvoted = failureOf('c')
    expect(await call('c', 'POST', '/bob/1000')).toEqual({ ok: true, balance: 1000 })
    expect(await outvoted).toContain('RAFT_DIVERGED')
    await untilServing('a', 'b')
    expect(await call('a', 'POST', '/ann/5')).toEqual({ ok: true, balance: 5 })

    deploy('c', { credit: 'right', onDivergence: 'report' })
    await untilServing('c')
    await keepStateOf(operator, 'c')
    expect([await balances('abc'), await balances('abc', 'bob')].flat()).toEqual([5, 5, 5, 1000, 1000, 1000])
  }, 240_000)

  it("without a majority, an operator compares the backups and keeps one member's state", async () => {
    const operator = await drill()
    const { call, balances } = operator
    const acknowledged = await split(operator)
    const ofAnother = [expect.stringContaining('["balances","bob"]')]
    expect(await differingRecords(operator, 'abc')).toEqual([[recordOfBob(acknowledged)], ofAnother, ofAnother])

    await keepStateOf(operator, 'a')
    expect(await balances('abc', 'bob')).toEqual([acknowledged, acknowledged, acknowledged])
    expect(await call('b', 'POST', '/ann/5')).toEqual({ ok: true, balance: 1005 })
  }, 240_000)

  it("without a majority, members that restart with 'report' serve again, each from its own state", async () => {
    const operator = await drill()
    const { deploy, untilServing, stop, call, online, balances } = operator
    const acknowledged = await split(operator)
    for (const id of 'abc') await online('abc', `backup ${id}.backup --member ${id}`)
    for (const id of 'abc') {
      await stop('SIGTERM', id)
      deploy(id, { credit: 'randomForBob', onDivergence: 'report' })
      await untilServing(id)
    }
    expect(await call('b', 'POST', '/ann/5')).toEqual({ ok: true, balance: 1005 })

    await keepStateOf(operator, 'a')
    expect(await balances('abc', 'bob')).toEqual([acknowledged, acknowledged, acknowledged])
    expect(await balances('abc')).toEqual([1005, 1005, 1005])
  }, 240_000)

  it('without a majority, an operator keeps the state of one process of openCluster', async () => {
    const operator = await drill()
    const { deploy, stop, call, online, untilStatus, wipe, balances } = operator
    const acknowledged = await split(operator, true)
    const [ofA] = await differingRecords(operator, 'abc', true)
    expect(ofA).toEqual([recordOfBob(acknowledged, 'accounts')])

    const fixed = { credit: 'right', isCluster: true } as const
    await stop('SIGTERM', 'd')
    wipe('d')
    await online('abc', 'snapshot --compact --member a')
    await stop('SIGTERM', 'a')
    deploy('a', fixed)
    await untilStatus('abc', 1, /^a .* voter +(leader|follower)/m)
    for (const id of 'bc') {
      await online('abc', 'transfer-leader a')
      await stop('SIGTERM', id)
      wipe(id)
      deploy(id, fixed)
      // The spare's endpoint fails, so the exit code is 1 even after the last replacement.
      await untilStatus('abcd', 1, new RegExp(`^${id} .* voter +follower`, 'm'))
    }
    deploy('d', fixed)
    expect(await balances('abcd', 'bob')).toEqual(Array(4).fill(acknowledged))
    await untilStatus('abcd', 0, /(.* voter .*\n){3}/)
    expect(await call('b', 'POST', '/ann/5')).toEqual({ ok: true, balance: 1005 })
  }, 240_000)
})
