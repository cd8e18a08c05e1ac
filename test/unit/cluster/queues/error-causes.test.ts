// What is stored and logged of an error that a job or a role throws.
import { describe, expect, it, onTestFinished } from 'vitest'
import { failureOf, JobError } from '../../../../src/cluster/queues/job-error.js'
import { QUEUE_LIMITS } from '../../../../src/cluster/state/queues/limits.js'
import { RaftError } from '../../../../src/base/errors.js'
import { EngineCluster } from '../engine-cluster.js'

const refused = (): Error => Object.assign(new Error('refused'), { code: 'ECONNREFUSED', password: 'hunter2' })
const causesIn = (thrown: unknown): string[] => failureOf(thrown).stack?.match(/^\[.*/gm) ?? []
const throwing = {
  enumerable: true,
  get() {
    throw new Error('getter')
  },
}

describe('failureOf', () => {
  it("a failure's stack ends with the name, code and message of each cause, and its message is unchanged", () => {
    const error = new TypeError('fetch failed', { cause: new AggregateError([refused(), 'timed out']) })
    expect(failureOf(error)).toMatchObject({
      error: 'fetch failed',
      stack: `${error.stack}
[cause]: AggregateError
[cause][errors][0]: Error: ECONNREFUSED: refused
[cause][errors][1]: timed out`,
    })
  })

  it('a thrown plain object gives only its name, code and status, and a cause only its name, code and message', () => {
    const known = { name: 'Quota', code: 8, status: 429, statusCode: 503 }
    const thrown = { ...known, apiKey: 'hunter2', headers: { key: 'hunter2' }, cause: { code: 7, key: 'hunter2' } }
    const text = 'name: Quota, code: 8, status: 429, statusCode: 503'
    expect(failureOf(thrown)).toMatchObject({ error: text, stack: `${text}\n[cause]: 7` })
    expect(failureOf({ apiKey: 'hunter2' })).toMatchObject({ error: 'the thrown value has no message', stack: '' })
  })

  it('a thrown plain object with a message keeps its status in the stack', () => {
    const failure = failureOf({ message: 'denied', status: 401, apiKey: 'hunter2' })
    expect(failure).toMatchObject({ error: 'denied', stack: 'denied, status: 401' })
  })

  it.each([
    ['a string', '401', '401'],
    ['an array', ['no email', 'no name'], 'no email,no name'],
  ])('a thrown plain object whose message is %s gives only its name, code and message', (_, message, text) => {
    const thrown = { message, code: 'E_AUTH', accessToken: 'hunter2' }
    expect(failureOf(thrown)).toMatchObject({ error: text, stack: `E_AUTH: ${text}` })
  })

  it('a thrown class instance gives none of its other fields', () => {
    class Response {
      readonly code = 'E_QUOTA'
      readonly key = 'hunter2'
    }
    expect(failureOf(new Response())).toMatchObject({ error: 'E_QUOTA', stack: '' })
  })

  it('a cycle of causes is listed once, and an endless chain stops after 16', () => {
    const cause = refused()
    cause.cause = new Error('outer', { cause })
    expect(causesIn(cause.cause)).toEqual(['[cause]: Error: ECONNREFUSED: refused'])
    const endless = (): Error => Object.defineProperty(new Error('again'), 'cause', { get: endless })
    expect(causesIn(endless())).toHaveLength(16)
  })

  it('a getter that throws loses only its own field', () => {
    const cause = Object.defineProperties(refused(), { name: throwing, cause: throwing })
    const error = Object.defineProperty(new JobError('not billed', { retry: false, cause }), 'errors', throwing)
    expect(failureOf(error)).toMatchObject({ error: 'not billed', isFinal: true })
    expect(causesIn(error)).toEqual(['[cause]: ECONNREFUSED: refused'])
    expect(failureOf(Object.defineProperty({ status: 500 }, 'code', throwing)).error).toBe('status: 500')
  })

  it('a failure that exceeds the size limit loses frames before causes', () => {
    const error = new Error('m'.repeat(2_000), { cause: refused() })
    error.stack = `Error: outer${'\n    at frame'.repeat(2_000)}`
    const { error: message = '', stack = '' } = failureOf(error)
    expect(message.length + stack.length).toBe(QUEUE_LIMITS.noteSize)
    expect(stack).toMatch(/^Error: outer\n.*\[cause]: Error: ECONNREFUSED: refused$/s)
  })

  it('many long causes stay within the size limit, and leave the start of the stack', () => {
    const errors = Array.from({ length: 100 }, () => new Error('😀'.repeat(5_000)))
    const { stack = '' } = failureOf(new AggregateError(errors, 'all failed'))
    expect(stack.length).toBe(QUEUE_LIMITS.noteSize - 1_024)
    expect(stack).toMatch(/^AggregateError: all failed\n/)
    expect(stack).not.toMatch(/\p{Surrogate}/u)
  })
})

describe('in a cluster', () => {
  async function started() {
    const lines: object[] = []
    const record = (fields: object, text: string): void => void lines.push({ ...fields, text })
    const sim = new EngineCluster(['a'], { logger: { debug() {}, info() {}, warn: record, error: record } })
    onTestFinished(() => sim.stop())
    const [own] = await sim.startAll()
    return { sim, cluster: own!.cluster, lines }
  }

  it("a failed job's cause is stored, logged and passed to result()", async () => {
    const { sim, cluster, lines } = await started()
    const queue = cluster.queue('bills')
    queue.work(() => Promise.reject(new JobError('not billed', { retry: false, cause: refused() })))
    const job = await sim.settled(queue.add(1))
    const stack = expect.stringContaining('[cause]: Error: ECONNREFUSED: refused')
    await expect(sim.settled(job.result())).rejects.toMatchObject({ cause: { stack } })
    expect(queue.get(job.id)?.error).toEqual({ message: 'not billed', stack })
    expect(lines).toMatchObject([{ text: 'A job has failed', reason: 'not billed', stack }])
  })

  it.each<[string, unknown, string, string]>([
    ['an error with a cause', new Error('fetch failed', { cause: refused() }), 'fetch failed', 'ECONNREFUSED'],
    ['a plain object', { status: 429, apiKey: 'hunter2' }, 'status: 429', 'status: 429'],
    ['an object without a prototype', Object.assign(Object.create(null), { code: 7 }), 'code: 7', 'code: 7'],
    ['a RaftError with a text as cause', new RaftError('RAFT_ABORTED', 'ended', { cause: 'why' }), 'ended', ': why'],
  ])("the log keeps the reason when a lock's task inside a role throws %s", async (_, thrown, reason, detail) => {
    const { sim, cluster, lines } = await started()
    cluster.lead('mailer', () => cluster.lock('stock').run(() => Promise.reject(thrown)))
    await sim.runUntil(() => lines.length > 0)
    expect(lines).toMatchObject([{ text: 'The task of a role failed', reason, stack: expect.stringContaining(detail) }])
    expect(JSON.stringify(lines)).not.toContain('hunter2')
  })
})
