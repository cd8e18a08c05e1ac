// Routine operation of three processes raises no alarm about addresses, credentials, delays or upgrades.
// STATUS_LOAD_SECONDS sets how long the ordinary load lasts, for a run that has the machine to itself.
import { appendFileSync, copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Finding } from 'helios-raft'
import { expect, it } from 'vitest'
import { freePorts } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'
import { helios } from '../../unit/cli/helios.js'
import { byId, IDS, Processes } from './processes.js'

const LOAD_MS = 1_000 * Number(process.env['STATUS_LOAD_SECONDS'] ?? 10)
/** Beside other tests, the system really pauses a process now and then, which `status` rightly gives as advice. */
const IS_MACHINE_SHARED = process.env['STATUS_LOAD_SECONDS'] === undefined
/** A stale address is reported within this time. */
const ADDRESS_CHECK_MS = 10_000
const CALLERS = 16

const PAUSES: readonly Finding['kind'][] = ['blockedEventLoop', 'slowApply', 'slowQuery']
const ALARMS: readonly Finding['kind'][] = [
  ...PAUSES,
  'wrongAddress',
  'credentials',
  'certificateExpiry',
  'unfinishedUpgrade',
]

async function started(prepare: (cluster: Processes) => unknown = () => {}): Promise<Processes> {
  const cluster = await Processes.create()
  cluster.useCertificates()
  await cluster.certs()
  await prepare(cluster)
  await cluster.start(...IDS)
  await cluster.untilHealthy()
  return cluster
}

/** Runs `status` and clients' requests throughout `work`, and returns the causes of the alarms that it has seen. */
async function alarmsDuring(cluster: Processes, work: () => Promise<unknown>): Promise<readonly string[]> {
  const causes = new Set<string>()
  let isDone = false
  let served = 0
  const check = async (): Promise<boolean> => {
    for (const { kind, severity, cause } of await cluster.findings()) {
      const isPause = severity === 'advice' && PAUSES.includes(kind)
      if (ALARMS.includes(kind) && !(isPause && IS_MACHINE_SHARED)) causes.add(cause)
    }
    return isDone
  }
  // Requests to a member that is restarting fail, and polling continues after them.
  const clients = IDS.map((id) => poll(() => isDone || cluster.requests(id, CALLERS).then(() => void (served += 1))))
  const watching = poll(check, { intervalMs: 200, retryOnError: false })
  await Promise.all([work().finally(() => (isDone = true)), watching, ...clients])
  expect(served).toBeGreaterThan(0)
  return [...causes]
}

/** An alarm takes time to appear, so its absence has to be observed for a while. */
function observe(ms: number): Promise<unknown> {
  const endsAt = performance.now() + ms
  return poll(() => performance.now() >= endsAt, { intervalMs: 100 })
}

async function restartAll(cluster: Processes): Promise<void> {
  for (const id of IDS) {
    await cluster.restart(id)
    await cluster.untilStatus(/^1 more voter may stop/m)
  }
}

it('status raises no alarm under ordinary load', { timeout: LOAD_MS + 60_000 }, async () => {
  const cluster = await started()
  expect(await alarmsDuring(cluster, () => observe(LOAD_MS))).toEqual([])
})

it('status raises no alarm during three rolling restarts', async () => {
  const cluster = await started()
  const work = async () => {
    for (let round = 0; round < 3; round += 1) await restartAll(cluster)
    await observe(ADDRESS_CHECK_MS)
  }
  expect(await alarmsDuring(cluster, work)).toEqual([])
})

it('status raises no alarm while the certificates, and then their authority, are rotated', async () => {
  const cluster = await started()
  const next = join(cluster.directory, 'next')
  const deploy = (name: string) => copyFileSync(join(next, name), join(cluster.directory, name))
  const expiries = () => Promise.all(IDS.map(async (id) => (await cluster.statusOf(id)).certificate?.expiresAtMs))
  const reloaded = async (change: () => unknown) => {
    const before = await expiries()
    await change()
    await poll(async () => (await expiries()).every((expiry, at) => expiry !== before[at]))
  }
  const work = async () => {
    await reloaded(() => cluster.certs('--new-keys', '--days', '300'))
    await helios('certs', '--out', next, '--nodes', IDS.join())
    appendFileSync(join(cluster.directory, 'ca.crt'), readFileSync(join(next, 'ca.crt')))
    await restartAll(cluster)
    await reloaded(() => IDS.flatMap((id) => [`${id}.key`, `${id}.crt`]).forEach(deploy))
    deploy('ca.crt')
    await observe(ADDRESS_CHECK_MS)
  }
  expect(await alarmsDuring(cluster, work)).toEqual([])
  await cluster.untilHealthy()
})

it("status raises no alarm for addresses that neither their own members nor the command's machine can reach", async () => {
  // Nothing listens at these ports. Each member's connections are forwarded from them, except for its own.
  const free = await freePorts(IDS.length)
  const publicPorts = byId((_, at) => free[at]!)
  const bootstrap = IDS.map((id) => ({ id, address: `127.0.0.1:${publicPorts[id]}` }))
  const cluster = await started(({ settings }) => {
    for (const id of IDS) {
      const others = IDS.filter((other) => other !== id)
      const forwarded = others.map((other) => [publicPorts[other], Number(settings[other].listen.split(':')[1])])
      Object.assign(settings[id], { options: { bootstrap }, ports: Object.fromEntries(forwarded) })
    }
  })
  expect(await alarmsDuring(cluster, () => observe(ADDRESS_CHECK_MS))).toEqual([])
})
