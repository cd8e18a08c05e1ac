// Breaks clusters of real processes in nine ways, and checks what `atlasctl doctor` reports for each.
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { DoctorFinding } from '../../src/tools/doctor.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasCluster, AtlasProcess, cleanUp, freePorts, poll } from './atlas-process.js'

const PRELOAD = fileURLToPath(new URL('ailing-node.mjs', import.meta.url))
let cluster: AtlasCluster

interface Fault {
  readonly clockMs?: number
  readonly writeMs?: number
  readonly isFull?: boolean
  readonly mutePorts?: readonly number[]
}

const injectFault = (id: string, ailment: Fault): void => void cluster.processes.get(id)!.child.send(ailment)
const httpOf = (id: string): string => `127.0.0.1:${cluster.node(id).http}`

async function doctor(...addresses: readonly string[]): Promise<readonly DoctorFinding[]> {
  const words = ['doctor', '-o', 'json', '--addr', addresses.join(',')]
  const asked = new AtlasProcess('atlasctl.js', words)
  await asked.exited
  return (JSON.parse(asked.stdout) as { readonly findings: readonly DoctorFinding[] }).findings
}

/**
 * Polls until doctor reports this finding, and prints it. Other findings are ignored, because the test machine may
 * cause some.
 */
async function waitForFinding(kind: DoctorFinding['kind'], cause: RegExp, ...more: readonly string[]): Promise<void> {
  const leader = await cluster.leader()
  await poll(async () => {
    const found = (await doctor(httpOf(leader), ...more)).find((each) => each.kind === kind && cause.test(each.cause))
    if (found !== undefined) console.log(`${found.severity}: ${found.cause}\n  ${found.fix}`)
    return found !== undefined
  })
}

async function write(resp: number): Promise<void> {
  const client = await cluster.connect(resp)
  expect(await client.call('SET', 'a', '1')).toBe('OK')
  client.close()
}

/**
 * Starts a single-node cluster with data, on ports that may be those of another cluster's member. It needs
 * `--raft=false`: otherwise that cluster would contact the node, which would conclude that it is a member with a lost
 * disk, and refuse the test's write.
 */
async function startStandalone(
  id: string,
  ports: { readonly resp: number; readonly raft: number; readonly http: number },
) {
  const process = new AtlasProcess('helios-atlasd.js', [
    `--raft-node-id=${id}`,
    `--data-dir=${tempDirectory()}`,
    `--listen=127.0.0.1:${ports.resp}`,
    `--raft-addr=127.0.0.1:${ports.raft}`,
    `--http=127.0.0.1:${ports.http}`,
    '--raft=false',
  ])
  // The directory is removed when the test ends, so the process must not outlive a failed test.
  onTestFinished(async () => void (await process.kill()))
  await process.waitForOutput('is the LEADER')
  await write(ports.resp)
  return process
}

/** Returns the id of a running follower. */
async function follower(): Promise<string> {
  const leader = await cluster.leader()
  return [...cluster.processes.keys()].find((id) => id !== leader)!
}

describe('atlasctl doctor', () => {
  beforeAll(async () => {
    const { NODE_OPTIONS: options = '' } = process.env
    process.env['NODE_OPTIONS'] = `${options} --import ${PRELOAD}`
    cluster = await AtlasCluster.start(['--election-timeout=1s', '--heartbeat-interval=100ms'])
    process.env['NODE_OPTIONS'] = options
  }, 360_000)

  afterAll(cleanUp)

  it("atlasctl doctor reports a node whose clock is ahead of the other nodes' clocks", async () => {
    const id = await follower()
    injectFault(id, { clockMs: 90_000 })
    await waitForFinding('clock', new RegExp(`^The clock of '${id}' is \\d+ s ahead of those of the others\\.$`))
    injectFault(id, { clockMs: 0 })
  }, 360_000)

  it('atlasctl doctor reports a one-way network partition', async () => {
    const id = await follower()
    injectFault(id, { mutePorts: cluster.nodes.map(({ raft }) => raft) })
    await waitForFinding('partition', new RegExp(`^Messages pass in one direction only: '${id}' hears`))
    injectFault(id, { mutePorts: [] })
    await cluster.ready()
  }, 360_000)

  it('atlasctl doctor reports a node whose disk is nearly full', async () => {
    const id = await follower()
    injectFault(id, { isFull: true })
    await waitForFinding('lowDisk', new RegExp(`^The disk of '${id}' is nearly full: 0 of \\d+ MiB are free\\.$`))
    injectFault(id, { isFull: false })
  }, 360_000)

  it('atlasctl doctor reports a member that was added with a wrong address', async () => {
    const [resp = 0, raft = 0, http = 0, wrong = 0] = await freePorts(4)
    const lost = await startStandalone('node-4', { resp, raft, http })
    const { http: member } = cluster.node(await cluster.leader())
    const adding = new AtlasProcess('atlasctl.js', [
      'members',
      'add',
      'node-4',
      `127.0.0.1:${wrong}`,
      '--learner',
      '--addr',
      `127.0.0.1:${member}`,
    ])
    await adding.exited
    const truth = `127.0.0.1:${wrong}, and it is at 127.0.0.1:${raft}, in a cluster of its own`
    await waitForFinding(
      'wrongAddress',
      new RegExp(`^The address of 'node-4' is wrong: .* ${truth}\\.$`),
      `127.0.0.1:${http}`,
    )
    await lost.kill()
    await cluster.request(member, 'DELETE', '/admin/nodes/node-4')
  }, 360_000)

  it("atlasctl doctor reports a member that is down, and also detects a node of another cluster running at that member's address", async () => {
    const id = await follower()
    await cluster.kill(id)
    await waitForFinding('down', new RegExp(`^'${id}' is silent: '.*' leads and has not heard from it`))
    const stranger = await startStandalone(id, cluster.node(id))
    await waitForFinding('otherCluster', new RegExp(`^'${id}' belongs to another cluster, '`))
    await stranger.kill()
    cluster.startNode(id)
    await cluster.ready()
  }, 360_000)

  it('atlasctl doctor reports a learner that has a slow disk and is falling behind, and an even number of voters', async () => {
    const id = await follower()
    await cluster.request(cluster.node(id).http, 'POST', `/admin/nodes/${id}/demote`)
    injectFault(id, { writeMs: 40_000 })
    await write(cluster.node(await cluster.leader()).resp)
    await waitForFinding('slowDisk', new RegExp(`^The disk of '${id}' is slow: a write of the log took`))
    await waitForFinding(
      'behind',
      new RegExp(`^The learner '${id}' does not catch up: it has lacked entries for 3\\d s`),
    )
    await waitForFinding('evenVoters', /^There are two voters: when either of them is away, nothing can be written\.$/)
    injectFault(id, { writeMs: 0 })
  }, 540_000)
})
