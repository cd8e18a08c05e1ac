// A map and the Level database warn of each other's options, unless they refuse them.
import { expect, it, onTestFinished } from 'vitest'
import { Driver } from '../../support/level-driver.js'
import { recordWarnings } from '../../support/process-warnings.js'
import { ProcessCluster } from '../cluster/process-cluster.js'

type Case = [option: string, call: (target: any) => unknown]

it.each<Case>([
  ['ttlMs', (cluster) => cluster.map('m').update('k', () => 1, { ttlMs: 1 })],
  ['valueEncoding', (cluster) => cluster.map('m', { valueEncoding: 'json' })],
  ['consistency', (cluster) => cluster.map('m').get('k', { consistency: 'linearizable' })],
  ['snapshot', (cluster) => cluster.map('m').has('k', { snapshot: {} })],
])('a map warns once that it ignores %s', async (option, call) => {
  const sim = new ProcessCluster()
  onTestFinished(() => sim.stop())
  await sim.bootstrap(['a'])
  const map = sim.of('a').map('m')
  expect(['k'].filter(map.has.bind(map))).toEqual([])
  await sim.settled(Promise.all([call(sim.of('a')), call(sim.of('a'))]))
  expect(sim.warnings.filter((text) => text.includes('no options'))).toEqual([expect.stringContaining(option)])
})

it.each<Case>([
  ['ifVersion', (db) => db.put('k', 'v', { ifVersion: 0 })],
  ['ifVersion', (db) => db.sublevel('s').del('k', { ifVersion: 3 })],
  ['ephemeral', (db) => db.batch([{ type: 'put', key: 'k', value: 'v', ephemeral: true }])],
  ['ttl', (db) => db.batch().put('k', 'v', { ttl: 5 }).write()],
  ['prefix', (db) => db.keys({ prefix: 'a' }).all()],
])('a Level database warns once that it ignores %s', async (option, call) => {
  const warnings = recordWarnings()
  const db = (await Driver.open()).level()
  await db.put('k', 'v', { ephemeral: false, ifVersion: undefined, own: 1 } as object)
  await Promise.all([call(db), call(db)])
  expect(warnings).toEqual([expect.stringMatching(`^${option} is not an option`)])
})
