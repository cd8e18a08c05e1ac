// Follows docs/how-to/recover-when-apply-throws.md on three processes, each with a snapshot at another index.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { NodeProcess } from '../support/node-process.mjs'
import { cleanUp, commandsOf, root, run, samplesOf } from './samples.js'

type Placement = 'alone' | 'combine' | 'openCluster'

interface Failure {
  readonly member: NodeProcess
  readonly index: number
}

const PAGE = 'docs/how-to/recover-when-apply-throws.md'
const PROGRAM = fileURLToPath(new URL('./apply-throws/member.mjs', import.meta.url))
const INDEX_ON_PAGE = '12003'
/** The fix would refuse these for their trailing space, but they were acknowledged. */
const EARLIER_EMAILS: readonly string[] = ['a@example.com ', 'b@example.com ', 'c@example.com ']

const userOf = (email: string): object => ({ id: email, email })

afterEach(cleanUp)

class UsersCluster {
  readonly members: readonly NodeProcess[]
  readonly #disks: string = tempDirectory('helios-throws-')
  readonly #sample: string = join(samplesOf(PAGE), 'users.mjs')
  readonly #source: string = readFileSync(this.#sample, 'utf8')

  constructor(placement: Placement) {
    const args = [this.#sample, placement]
    this.members = ['a', 'b', 'c'].map((id) => new NodeProcess({ id, directory: this.#disks, program: PROGRAM, args }))
    onTestFinished(() => {
      for (const member of this.members) member.end()
    })
  }

  /** Starts the program without the fix. Each member saves one of the earlier users, and then takes its snapshot. */
  async bootstrap(): Promise<void> {
    writeFileSync(this.#sample, withoutFix(this.#source))
    await this.start(this.members)
    for (const [at, member] of this.members.entries()) {
      await member.ask('openSession')
      await member.ask('save', { commands: [userOf(EARLIER_EMAILS[at]!)] })
      await member.ask('takeSnapshot')
    }
  }

  fixFrom(index: number): void {
    writeFileSync(this.#sample, this.#source.replace(INDEX_ON_PAGE, String(index)))
  }

  async start(members: readonly NodeProcess[]): Promise<void> {
    await Promise.all(members.map((member) => member.listen()))
    const bootstrap = this.members.map(({ id, address }) => ({ id, address }))
    await Promise.all(members.map((member) => member.run({ bootstrap })))
  }

  /** Runs the page's `dump` command. */
  async dump({ member, index }: Failure): Promise<string> {
    const command = commandsOf(PAGE)[0]!.trim().replace('./data', member.id).replaceAll(INDEX_ON_PAGE, String(index))
    const args = command.replace('npx --no -- helios-raft ', '').split(' ')
    return (await run(this.#disks, [join(root, 'dist/cli/cli-main.js'), ...args])).printed
  }

  async expectEmails(emails: readonly string[]): Promise<void> {
    for (const member of this.members) expect(await member.ask('users')).toEqual({ saveCount: emails.length, emails })
  }
}

function withoutFix(source: string): string {
  const unfixed = source.replace(/^export function isRefused.*/m, '$&\n  return false')
  expect(unfixed).not.toBe(source)
  return unfixed
}

/** Runs the page's test of the fix, after `edit` has changed the fixed program. */
function testFix(edit: (source: string) => string): ReturnType<typeof run> {
  const directory = samplesOf(PAGE)
  const source = readFileSync(join(directory, 'users.mjs'), 'utf8')
  mkdirSync(join(directory, 'failed-release'))
  writeFileSync(join(directory, 'failed-release/users.mjs'), withoutFix(source))
  writeFileSync(join(directory, 'users.mjs'), edit(source))
  const test = join(directory, 'users.test.mjs')
  writeFileSync(test, readFileSync(test, 'utf8').replaceAll('{ command', '{ seed: 1, command'))
  return run(directory, ['users.test.mjs'])
}

async function failureOf(member: NodeProcess): Promise<Failure> {
  const message = String(await member.ask('fatal'))
  return { member, index: Number(/failed at entry (\d+)/.exec(message)?.[1]) }
}

/** Waits for two failures. The third member may lose its leader before it reaches the entry. */
async function majorityFailure(members: readonly NodeProcess[]): Promise<Failure> {
  const first = await Promise.any(members.map(failureOf))
  const second = await Promise.any(members.filter((member) => member !== first.member).map(failureOf))
  expect(second.index).toBe(first.index)
  return first
}

it.each<Placement>(['alone', 'combine', 'openCluster'])(
  "a fix from the failed entry on keeps earlier writes, and applies a session's retried commands once (%s)",
  async (placement) => {
    const cluster = new UsersCluster(placement)
    await cluster.bootstrap()
    const client = cluster.members[0]!
    const session = (await client.ask('openSession')) as object
    // The fix would refuse the first user too, whom a state on disk has no time to commit before the failure.
    const commands = [userOf('before@example.com '), { id: 'no email' }, userOf('after@example.com')]
    const outcome = client.ask('save', { commands, sequence: 1 }).catch((error: unknown) => error)

    const failure = await majorityFailure(cluster.members)
    for (const member of cluster.members) expect(await member.ask('lastApplied')).toBeLessThan(failure.index)
    await Promise.all(cluster.members.map((member) => member.stop()))
    expect(await outcome).toMatchObject({ outcome: 'unknown' })
    const printed = await cluster.dump(failure)
    expect(printed).toContain('{"id":"no email"}')
    expect(printed).not.toContain('example.com')

    cluster.fixFrom(failure.index)
    await cluster.start(cluster.members)

    await client.ask('openSession', session)
    expect(await client.ask('save', { commands, sequence: 1 })).toEqual(['saved', 'invalid', 'saved'])
    expect(await client.ask('save', { commands: [{ id: 'no email either' }] })).toEqual(['invalid'])
    await cluster.expectEmails([...EARLIER_EMAILS, 'before@example.com ', 'after@example.com'])
  },
  180_000,
)

it('a member whose apply failed for a local cause applies the acknowledged entry once after a restart', async () => {
  const cluster = new UsersCluster('combine')
  await cluster.bootstrap()
  const healthy = cluster.members[0]!
  const faulty = cluster.members[1]!
  await faulty.ask('addLocalFault')

  expect(await healthy.ask('save', { commands: [userOf('new@example.com')] })).toEqual(['saved'])
  const { index } = await failureOf(faulty)
  await healthy.ask('users')
  expect(await healthy.ask('lastApplied')).toBeGreaterThanOrEqual(index)
  await faulty.stop()
  await cluster.start([faulty])

  await cluster.expectEmails([...EARLIER_EMAILS, 'new@example.com'])
}, 180_000)

it.each(['13', INDEX_ON_PAGE])(
  "the guide's fix passes the guide's test if entry %s failed",
  async (index) => {
    const { code, printed } = await testFix((source) => source.replace(INDEX_ON_PAGE, index))
    expect(code, printed).toBe(0)
  },
  180_000,
)

it.each([
  ['also refuses earlier entries', 'if (index < failedIndex) return false', '', 'as in the previous release'],
  ['throws in its stricter check', '.test(command.email)', '.test(command.mail.trim())', 'apply threw'],
])(
  "the guide's test fails a fix that %s",
  async (_, correct, wrong, message) => {
    const outcome = await testFix((source) => source.replace(correct, wrong))
    expect(outcome).toEqual({ code: 1, printed: expect.stringContaining(message) })
  },
  180_000,
)
