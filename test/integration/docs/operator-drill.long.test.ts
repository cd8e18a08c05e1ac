// Takes the service of the embedding guide through the manual's incidents, with nothing but `helios-raft` commands.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { embeddedService } from './embedded-service.js'
import { cleanUp, root, run } from './samples.js'
import { typedSamplesIn } from './typed-samples.js'

afterEach(cleanUp)

async function drill() {
  const service = await embeddedService()
  const { cwd, argsOf, call } = service
  const offline = (line: string) => run(cwd, [join(root, 'dist/try-out/try-main.js'), ...line.split(' ')])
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
    untilStatus: (ids: string, code: number, text: RegExp) =>
      poll(async () => {
        const outcome = await online(ids, 'status')
        return outcome.code === code && text.test(outcome.printed) && outcome.printed
      }),
    add: (ids: string, id: string) => succeeds(online(ids, `members add ${id}=${argsOf(id)[1]}`)),
    wipe: (...ids: string[]) => ids.forEach((id) => rmSync(join(cwd, 'accounts', id), { recursive: true })),
    balances: (ids: string) =>
      Promise.all(
        [...ids].map((id) => poll(async () => ((await call(id, 'GET', '/ann')) as { balance?: number }).balance)),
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

it('an operator repairs a divergence, and the acknowledged state survives the deployment of a new rule', async () => {
  const { page, start, launch, untilServing, stop, call, online, untilStatus, add, wipe, balances } = await drill()
  const withFee = typedSamplesIn(page.replace('?? 0) + amount', '?? 0) + (amount * 9) / 10'))
  launch('c', withFee)
  await start('a', 'b')
  await untilServing('c')
  expect(await call('a', 'POST', '/ann/1000')).toMatchObject({ ok: true })
  expect(await balances('abc')).toEqual([1000, 1000, 900])
  await untilStatus('abc', 1, /The states of members differ/)

  for (const id of 'abc') await online('abc', `backup ${id}.backup --member ${id}`)
  for (const id of 'ab') await online('abc', `snapshot --compact --member ${id}`)
  await stop('SIGTERM', 'c')
  await online('ab', 'members remove c')
  wipe('c')
  launch('c', withFee)
  await untilServing('c')
  await add('abc', 'c')
  for (const id of 'ab') {
    await stop('SIGTERM', id)
    launch(id, withFee)
    await untilServing(id)
  }
  await untilStatus('abc', 0, THREE_VOTERS)
  expect(await balances('abc')).toEqual([1000, 1000, 1000])
  expect(await call('a', 'POST', '/ann/100')).toEqual({ ok: true, balance: 1090 })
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
