// The recipes of the NestJS guide. With WITH_NEST=1 they also run in NestJS and Better Auth, which are installed for that.
import { execFileSync } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { afterEach, expect, it } from 'vitest'
import { commandLine } from '../../../scripts/build/programs.mjs'
import { threeMembers } from '../cluster/web/site.js'
import { isEnabled } from '../../support/facilities.js'
import { copyOfExamples, importExample } from './guide-examples.js'
import { cleanUp, run } from './samples.js'

/** BullMQ is left out of the install, so that Nest and the recipe both use this repository's copy. */
const PACKAGES = [
  '@nestjs/common@12.7.2',
  '@nestjs/core@12.7.0',
  '@nestjs/platform-express@12.6.3',
  '@nestjs/bullmq@12.0.0',
  '@nestjs/throttler@6.8.0',
  'better-auth@1.7.30',
  'reflect-metadata@0.2.2',
  'rxjs@7.8.2',
]
const members = threeMembers()
afterEach(cleanUp)

it('the providers of the NestJS recipe open and close the cluster', async () => {
  const { clusterModule }: any = await importExample('nest-js/cluster-module.mjs')
  const node = { logger: consoleLogger('silent') }
  const place = { id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a'), node }
  const [opener, closer] = clusterModule(place).providers
  const cluster = await opener.useFactory()
  expect(cluster.node.isLeader).toBe(true)
  await closer.useFactory(cluster).onApplicationShutdown()
  expect(cluster.node.status().role).toBe('stopped')
})

it('the NestJS throttler storage counts across processes, and blocks for blockDuration', async () => {
  const { throttlerStorage }: any = await importExample('nest-js/throttler-storage.mjs')
  const stores = members.map((cluster) => throttlerStorage(cluster))
  const records = []
  for (const store of stores) records.push(await store.increment('ada', 600_000, 2, 3_600_000))
  expect(records.map(({ totalHits, isBlocked }) => `${totalHits} ${isBlocked}`)).toEqual([
    '1 false',
    '2 false',
    '3 true',
  ])
  expect(records[2].timeToBlockExpire).toBeGreaterThan(3_000)
})

it('the Better Auth storage recipe gives a one-time token to only one caller, and counts increments from all processes exactly', async () => {
  const { authStorage }: any = await importExample('nest-js/auth-storage.mjs')
  const stores = members.map((cluster) => authStorage(cluster))
  await stores[0].set('token', 'once', 600)
  expect(await stores[1].get('token')).toBe('once')
  const taken = await Promise.all(stores.map((store) => store.getAndDelete('token')))
  expect(taken.filter((value) => value !== null)).toEqual(['once'])
  const counts = []
  for (let at = 0; at < 30; at++) counts.push(await stores[at % 3].increment('ip', 600))
  expect(counts).toEqual(counts.map((_, at) => at + 1))
})

it.runIf(isEnabled('WITH_NEST'))(
  'the recipes of the NestJS guide work with the real NestJS and Better Auth packages',
  async () => {
    const directory = copyOfExamples('nest-js')
    writeFileSync(join(directory, 'package.json'), '{ "private": true }')
    execFileSync(
      ...commandLine('npm', ['install', '--legacy-peer-deps', '--ignore-scripts', '--silent', ...PACKAGES]),
      {
        cwd: directory,
      },
    )
    cpSync(new URL('nest-app.mjs', import.meta.url), join(directory, 'app.mjs'))
    const { code, printed } = await run(directory, ['app.mjs'])
    expect(code, printed).toBe(0)
    expect(JSON.parse(printed)).toEqual({
      throttled: ['3', '2', '1', '0', '429 true', '429 true'],
      job: 'to ada',
      users: ['Ada', null],
      limited: [200, 200, 200, 200, 429, 429],
      roles: ['stopped', 'stopped', 'stopped'],
    })
  },
  300_000,
)
