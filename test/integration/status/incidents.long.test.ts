// Incidents in a cluster of three processes: `status` names each, and after its advice the cluster survives a failover.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { issueCertificate } from '../../support/certificates.js'
import { has } from '../../support/facilities.js'
import { freeAddresses } from '../../support/free-addresses.js'
import { makeIntermediateAuthority } from '../../support/intermediate-authority.js'
import { poll } from '../../support/poll.mjs'
import { type Id, IDS, Processes } from './processes.js'

const SECRET = 'the secret of this cluster'

async function started(prepare: (cluster: Processes) => unknown = () => {}): Promise<Processes> {
  const cluster = await Processes.create()
  await prepare(cluster)
  await cluster.start(...IDS)
  await cluster.untilHealthy()
  return cluster
}

const followersOf = (leader: Id) => IDS.filter((id) => id !== leader) as [Id, Id]

/** Waits until `status` finds no problem, and checks that it is right: writes continue after the leader is killed. */
async function expectRecovery(cluster: Processes): Promise<void> {
  await cluster.untilHealthy()
  const leader = await cluster.leader()
  cluster.kill(leader)
  await cluster.requests(await cluster.leader(followersOf(leader)), 1)
}

it('status names two members that have moved, and its commands repair their addresses', async () => {
  const cluster = await Processes.create()
  const { a, b, c } = cluster.settings
  a.options = { bootstrap: [{ id: 'a', address: a.listen }] }
  b.options = c.options = { join: a.listen }
  await cluster.start(...IDS)
  await cluster.untilHealthy()
  for (const id of ['b', 'c'] as const) {
    await cluster.restart(id, { listen: (await freeAddresses(1))[0]! })
    await poll(async () => (await cluster.statusOf(id)).ready)
  }

  const { code, stdout } = await cluster.untilStatus(/members update b=[^]*members update c=[^]*No voter may stop/)
  expect(code).toBe(1)
  for (const [, line, id] of stdout.matchAll(/helios-raft members (update (\w)=HOST:PORT)/g)) {
    const args = line!.replace('HOST:PORT', cluster.settings[id as Id].listen).split(' ')
    expect(await cluster.run('members', args)).toMatchObject({ code: 0 })
  }
  await expectRecovery(cluster)
})

it('status names the member that has restarted with a wrong secret, and correcting its file is enough', async () => {
  const cluster = await started((each) => IDS.forEach((id) => each.setSecret(id, SECRET)))
  const [id] = followersOf(await cluster.leader())
  await cluster.stop(id)
  cluster.setSecret(id, `not ${SECRET}`)
  await cluster.start(id)

  const { code, stdout } = await cluster.untilStatus(
    new RegExp(`refused our secret[^]*Compare the secret.* of '${id}' with`),
  )
  expect(code).toBe(1)
  expect(stdout).not.toContain('firewall')
  cluster.setSecret(id, SECRET)
  await expectRecovery(cluster)
})

it('status names two followers that refuse each other, although the leader accepts both', async () => {
  const OTHER = `not ${SECRET}`
  const cluster = await started((each) => IDS.forEach((id) => each.setSecret(id, `${SECRET}\n${OTHER}`)))
  const [one, other] = followersOf(await cluster.leader())
  cluster.setSecret(one, SECRET)
  await cluster.stop(other!)
  cluster.setSecret(other!, OTHER)
  await cluster.start(other!)

  const { code, stdout } = await cluster.untilStatus(/Credentials are refused/)
  expect([code, stdout]).toEqual([1, expect.stringContaining('No voter may stop')])
  for (const id of IDS) cluster.setSecret(id, `${SECRET}\n${OTHER}`)
  await expectRecovery(cluster)
})

it('status names certificates before and after they expire, also without a leader, and helios-raft certs repairs them', async () => {
  const cluster = await started((each) => (each.useCertificates(), each.certs()))
  const read = (name: string) => readFileSync(join(cluster.directory, name), 'utf8')
  const authority = { key: read('ca.key'), cert: read('ca.crt') }
  const notAfter = new Date(Date.now() + 8_000)
  for (const id of IDS) {
    const { cert } = await issueCertificate(authority, id, { key: read(`${id}.key`), notAfter })
    writeFileSync(join(cluster.directory, `${id}.crt`), cert)
  }

  expect(await cluster.untilStatus(/^warning: The certificate of 'a' expires on/m)).toMatchObject({ code: 1 })
  await cluster.untilStatus(
    /(^error: The certificate of '\w' expired on.*\n.*helios-raft certs.*\n){3}[^]*No voter may stop/m,
  )
  for (const id of followersOf(await cluster.leader())) await cluster.restart(id)
  const { stdout } = await cluster.untilStatus(/no leader, because the voters refuse each other's credentials/)
  expect(stdout).not.toMatch(/firewall|recover/)
  expect(await cluster.certs()).toMatchObject({ code: 0 })
  await expectRecovery(cluster)
})

it.runIf(has('openssl'))(
  'status names the root that a new cluster lacks in tls.ca, and adding it is enough',
  async () => {
    const cluster = await Processes.create()
    makeIntermediateAuthority(cluster.directory)
    cluster.useCertificates()
    await cluster.certs()
    await cluster.start(...IDS)

    const { code, stdout } = await cluster.untilStatus(/whose root is not in tls\.ca: add the root/)
    expect(code).toBe(1)
    expect(stdout).not.toMatch(/firewall|Start '/)
    appendFileSync(join(cluster.directory, 'ca.crt'), readFileSync(join(cluster.directory, 'root.crt')))
    await expectRecovery(cluster)
  },
)

it.each([
  ['handlers that block for 100 ms', { handlerMs: 100 }, 10, 'blockedEventLoop'],
  ['an apply of 3 ms', { applyMs: 3 }, 100, 'slowApply'],
  ['queries of 100 ms', { queryMs: 100 }, 2, 'slowQuery'],
])('status names %s and not the disk, until the program is faster', async (_, slow, callers, kind) => {
  const cluster = await started()
  await cluster.restart('c', { slow })
  await cluster.untilHealthy()

  const findings = await poll(async () => {
    await cluster.requests('c', callers)
    const found = await cluster.findings()
    return found.some((each) => each.kind === kind && each.severity === 'warning') && found
  })
  const ofSlowness = findings.filter((each) => /^(slow|blocked)/.test(each.kind))
  expect(ofSlowness).toMatchObject([{ kind, severity: 'warning', members: ['c'] }])
  await cluster.restart('c', { slow: {} })
  await expectRecovery(cluster)
})

it('status names the member that holds an upgrade back, and exits with 0, until that runs the new program', async () => {
  const cluster = await started()
  for (const id of ['a', 'b'] as const) {
    await cluster.restart(id, { version: 2 })
    await cluster.untilStatus(/^1 more voter may stop/m)
  }

  const advice =
    /\n\nadvice: An upgrade is unfinished: 'c' holds it back.*\n +Run the new program on 'c'[^]*may stop\.\n$/
  expect(await cluster.untilStatus(advice)).toMatchObject({ code: 0 })
  await cluster.restart('c', { version: 2 })
  await cluster.untilStatus(/(^\w .* 2 +2\n){3}/m)
  await expectRecovery(cluster)
})

it("status asks for the leader's endpoint, which then shows a dead voter", async () => {
  const cluster = await started()
  const leader = await cluster.leader()
  const [asked, dead] = followersOf(leader)
  cluster.kill(dead)

  expect(await cluster.run('status', [], [asked])).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(new RegExp(`the leader, '${leader}', is missing.*\n +Add the leader's endpoint`)),
  })
  await cluster.untilStatus(new RegExp(`Start '${dead}'[^]*No voter may stop`), [asked, leader])
  await cluster.start(dead)
  await expectRecovery(cluster)
})
