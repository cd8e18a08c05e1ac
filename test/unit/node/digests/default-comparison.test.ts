// A `createStateMachine` without a `digest` is compared by hashes.
import { combine, createStateMachine, diagnose } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ComparedCluster, IDS, type Machines, PLACEMENTS } from '../../../support/compared-cluster.js'

const DEFAULTS = Object.freeze({ sort: 'name' })

function counter({ excess = 0, fields = {}, ...options }: Record<string, any> = {}) {
  return createStateMachine({
    initialState: { ...(fields as object), count: 0, users: [] as object[] },
    apply(state, by: number) {
      state.users.push({ settings: DEFAULTS, all: state.users, state })
      state.count += by + excess
    },
    ...options,
  })
}

const digest = ({ count }: { count: number }) => String(count)
const wrongOnC = (options?: object) => (id: string) => ({ main: counter({ excess: Number(id === 'c'), ...options }) })

describe.each(PLACEMENTS)('a plain state (%s)', { tags: 'slow' }, (placement) => {
  const field = placement === 'alone' ? 'count' : 'main/count'

  it("under 'report', a difference reaches the log, diagnose and raft_diverged until its repair, and stops no node", async () => {
    const register = new Registry()
    const instrumentation = [prometheusInstrumentation({ register })]
    const cluster = await new ComparedCluster(placement, { instrumentation, onDivergence: 'report' }).start(wrongOnC())
    await cluster.propose(1)
    await cluster.compare()
    await cluster.compare()
    const advice = expect.stringContaining("keep a copy of each member's data")
    expect(cluster.lines).toMatchObject([{ node: 'a', groups: [['a', 'b'], ['c']], fields: [field], advice }])
    expect(diagnose(cluster.statuses)).toMatchObject([
      { kind: 'diverged', cause: expect.stringMatching(`in '${field}' .*: a, b \\| c`), fix: advice, members: IDS },
    ])
    expect(await register.metrics()).toContain('raft_diverged{node="a"} 1')
    expect(cluster.alarms).toMatchObject([{ groups: [['a', 'b'], ['c']], fields: [field] }])
    expect(cluster.statuses).toMatchObject(IDS.map(() => ({ ready: true, explanation: null })))

    await cluster.restart('c', { main: counter() })
    await cluster.compare()
    expect(diagnose(cluster.statuses)).toEqual([])
    expect(await register.metrics()).toContain('raft_diverged{node="a"} 0')
  })

  it('a member whose hashes are outvoted stops, and its error names the field', async () => {
    const cluster = await new ComparedCluster(placement).start(wrongOnC())
    await cluster.propose(1)
    await cluster.compare()
    expect(cluster.errors).toMatchObject([
      { code: 'RAFT_DIVERGED', message: expect.stringMatching(`^'c' .*'${field}'`) },
    ])
    await cluster.propose(1)
  })

  it('a constant digest turns the comparison off', async () => {
    const cluster = await new ComparedCluster(placement).start(wrongOnC({ digest: () => '' }))
    await cluster.propose(1)
    await cluster.compare()
    expect([cluster.lines, cluster.alarms]).toEqual([[], []])
  })

  it("the application's own digest stops an outvoted member", async () => {
    const cluster = await new ComparedCluster(placement).start(wrongOnC({ digest }))
    await cluster.propose(1)
    await cluster.compare()
    expect(cluster.alarms).toContainEqual(expect.objectContaining({ groups: [['a', 'b'], ['c']] }))
    expect(cluster.errors).toMatchObject([{ code: 'RAFT_DIVERGED' }])
    expect(cluster.lines).toHaveLength(1)
  })

  it.each<[string, () => Machines]>([
    ['top-level field and version', () => ({ main: counter({ fields: { refunds: new Map() }, version: 2 }) })],
    ['part', () => ({ other: counter(), main: counter(), digested: counter({ digest }) })],
    ['digest', () => ({ main: counter({ digest }) })],
  ])('deploying a new %s from snapshots raises no alarm under an old or a new leader', async (_, create) => {
    const cluster = await new ComparedCluster(placement).start(() => ({ main: counter() }))
    await cluster.propose(1)
    for (const id of IDS) {
      await cluster.settled(cluster.node(id).takeSnapshot())
      await cluster.restart(id, create())
      for (const leader of ['a', 'c']) {
        await cluster.lead(leader)
        await cluster.propose(1)
        await cluster.compare()
      }
    }
    expect([cluster.lines, cluster.alarms]).toEqual([[], []])
  })
})

it.each([
  ['hashes', {}],
  ['digests', { digest }],
])('without a logger, different %s are printed once and set no exit code', { tags: 'slow' }, async (_, options) => {
  const print = vi.spyOn(console, 'error').mockImplementation(() => {})
  onTestFinished(() => print.mockRestore())
  const { exitCode } = process
  const cluster = new ComparedCluster('alone', { logger: undefined, onDivergence: 'report' })
  await cluster.start(wrongOnC(options))
  await cluster.propose(1)
  await cluster.compare()
  await cluster.restart('b', { main: counter({ ...options, excess: 2 }) })
  await cluster.compare()
  expect(cluster.node('a').status().divergence?.groups).toHaveLength(3)
  expect(print.mock.calls).toEqual([
    [expect.stringMatching(/Members have different states.*keep a copy/)],
    [expect.stringMatching(/Replaying the log gave another state.*node=b/)],
  ])
  expect(process.exitCode).toBe(exitCode)
})

it("a difference in a nested part is named by its path, although another part's digest throws", async () => {
  const cluster = await new ComparedCluster('combine').start((id) => ({
    main: combine({ inner: wrongOnC()(id).main, broken: counter({ digest: () => JSON.parse('{') }) }),
  }))
  for (const part of ['inner', 'broken']) await cluster.propose({ part, command: 1 })
  await cluster.compare()
  expect(cluster.node('a').status().divergence?.fields).toEqual(['main/inner/count'])
  expect(cluster.errors).toMatchObject([{ code: 'RAFT_DIVERGED' }])
})

it('a field that only some members skip as too large raises no alarm, and its size is still compared', {
  tags: 'slow',
}, async () => {
  const create = () =>
    createStateMachine({
      initialState: { files: [] as Uint8Array[] },
      apply: (state, size: number) => void (state.files = [new Uint8Array(size)]),
    })
  const cluster = await new ComparedCluster('alone').start(() => ({ main: create() }))
  await cluster.propose(6_000_000)
  await cluster.compare()
  await cluster.propose(1)
  const main = create()
  await cluster.restart('c', { main })
  await cluster.compare()
  expect(cluster.lines).toMatchObject(IDS.map(() => ({ field: 'files', reason: expect.stringMatching(/too large/) })))
  main.state.files.pop()
  await cluster.compare()
  expect(cluster.lines.slice(3)).toMatchObject([{ fields: ['files'], groups: [['a', 'b'], ['c']] }])
})

it('diagnose reports a divergence even if the leader has another finding', async () => {
  const cluster = await new ComparedCluster('alone', { onDivergence: 'report' }).start(wrongOnC({ digest }))
  await cluster.propose(1)
  await cluster.compare()
  const findings = diagnose([{ ...cluster.node('a').status(), slowestWriteMs: 900 }])
  expect(findings.map(({ kind }) => kind)).toEqual(['diverged', 'slowDisk'])
})

it('a member that is past the requested index sends no hashes', async () => {
  const cluster = await new ComparedCluster('alone').start(() => ({ main: counter() }))
  await cluster.propose(1)
  const types = new Set<string>()
  cluster.rewrite = (message) => {
    types.add(message.type)
    return message.type === 'digestRequest' ? { ...message, index: message.index - 1 } : message
  }
  await cluster.compare()
  expect([...types].filter((type) => type.startsWith('digest'))).toEqual(['digestRequest'])
})

it("a comparison doesn't wait for a member that is down", async () => {
  const cluster = await new ComparedCluster('alone').start(() => ({ main: counter() }))
  await cluster.settled(cluster.node('c').stop())
  const beganAt = cluster.clock.now()
  await cluster.restart('b', { main: counter() })
  expect(cluster.clock.now() - beganAt).toBeLessThan(500)
})

it('a member whose digest throws is not outvoted', { tags: 'slow' }, async () => {
  const cluster = await new ComparedCluster('combine').start((id) => ({
    main: counter({ digest: id === 'c' ? () => JSON.parse('{') : digest }),
  }))
  await cluster.propose(1)
  await cluster.compare()
  expect(cluster.lines[0]).toMatchObject({ node: 'c', message: expect.stringMatching(/^Digest failed/) })
  expect(cluster.alarms).toEqual([])
})

it('the status prefers different digests to different hashes, and a former leader reports neither', {
  tags: 'slow',
}, async () => {
  const cluster = await new ComparedCluster('combine', { onDivergence: 'report' }).start((id) => ({
    main: combine({ hashed: wrongOnC()(id).main, digested: wrongOnC({ digest })(id).main }),
  }))
  for (const part of ['hashed', 'digested']) await cluster.propose({ part, command: 1 })
  await cluster.compare()
  expect(cluster.node('a').status().divergence).toEqual(cluster.alarms.at(-1))
  expect(cluster.node('a').status().divergence?.fields).toBeUndefined()
  await cluster.lead('b')
  await cluster.compare()
  expect(cluster.node('a').status().divergence).toBeNull()
})

it("a snapshot from the leader ends the report of a follower's failed snapshot", { tags: 'slow' }, async () => {
  const cluster = await new ComparedCluster('alone', { snapshot: { trailingEntries: 0 } }).start((id) => ({
    main: { ...counter(), ...(id === 'c' && { snapshot: () => JSON.parse('{') }) },
  }))
  await expect(cluster.settled(cluster.node('c').takeSnapshot())).rejects.toThrow(/JSON/)
  expect(cluster.node('c').status().snapshotFailure?.count).toBe(1)
  cluster.network.partition(['a', 'b'], ['c'])
  await cluster.propose(1)
  await cluster.compare()
  const { lastIncludedIndex } = await cluster.settled(cluster.node('a').takeSnapshot())
  cluster.network.heal()
  const status = await cluster.settled(cluster.node('c').waitFor((each) => each.snapshotIndex === lastIncludedIndex))
  expect(status).not.toHaveProperty('snapshotFailure')
})

it('a state machine that is compared by hashes has no digest', () => {
  expect([counter().digest, combine({ main: counter() }).digest]).toEqual([undefined, undefined])
})
