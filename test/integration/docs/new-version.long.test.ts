// Deploys the two state machines of examples/guides/new-version: three processes are upgraded one by one,
// while orders arrive and the total is read on every node.
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { copyOfExamples } from './guide-examples.js'
import { cleanUp } from './samples.js'
import { NodeProcess } from '../support/node-process.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('./new-version/member.mjs', import.meta.url))
const LARGE = { cents: 10_000 }

afterEach(cleanUp)

it('a new state machine version takes effect at the same index on all nodes, and reads stay correct during the upgrade', async () => {
  const samples = copyOfExamples('new-version')
  const disks = tempDirectory('helios-version-')
  const members = ['a', 'b', 'c'].map((id) => {
    return new NodeProcess({ id, directory: disks, program: PROGRAM, args: [samples, 'orders-1.mjs'] })
  })
  onTestFinished(() => {
    for (const member of members) member.end()
  })
  await Promise.all(members.map((member) => member.listen()))
  const bootstrap = members.map(({ id, address }) => ({ id, address }))
  await Promise.all(members.map((member) => member.run({ bootstrap })))

  let total = 0
  const dues: number[] = []
  /** Places an order on each running node, and reads the total on all of them after each order. */
  const order = async (): Promise<void> => {
    const up = members.filter(({ isUp }) => isUp)
    for (const member of up) {
      const { due } = (await member.ask('order', LARGE)) as { due: number }
      dues.push(due)
      total += due
      expect(await Promise.all(up.map((each) => each.ask('total')))).toEqual(up.map(() => total))
    }
  }

  for (const member of members) {
    await order()
    await member.stop()
    await order()
    member.args = [samples, 'orders-2.mjs']
    await member.listen()
    await member.run({ bootstrap })
  }
  while (dues.at(-1) !== 9_000) await order()
  await order()

  expect(dues).toEqual(dues.toSorted((one, other) => other - one))
  const applied = (await Promise.all(members.map((member) => member.ask('versions')))) as [number, number][][]
  const firstOfVersion2 = applied.map((versions) => versions.find(([, version]) => version === 2)?.[0])
  expect(new Set(firstOfVersion2).size).toBe(1)
  expect(firstOfVersion2[0]).toBeGreaterThan(0)
}, 360_000)
