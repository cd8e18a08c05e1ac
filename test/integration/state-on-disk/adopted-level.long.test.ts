// `combine` adopts a LevelState that ran alone, with its real folder.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { combine, MemoryNetwork, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const PATIENT = { timeoutMs: 30_000 }

it('an adopted LevelState keeps its folder and data, and can run alone again until the version rises', async () => {
  const directory = tempDirectory()
  /** Starts a program, writes `key` before a checkpoint and again after it, and returns all keys. */
  const keysAfter = async (key: string, { part, maxVersion }: { part?: 'shop'; maxVersion?: number }) => {
    const machine = new LevelState()
    const stateMachine = part ? combine({ shop: machine, other: new LevelState() }, { adopt: part }) : machine
    const node = new RaftNode<any, any>({
      id: 'a',
      bootstrap: [{ id: 'a', address: 'a' }],
      transport: new MemoryNetwork().transport('a'),
      stateMachine,
      maxVersion,
      ...walStorage({ directory, segmentBytes: 65_536 }),
    })
    onTestFinished(() => node.stop())
    await node.start()
    await node.waitFor(
      ({ configuration }) => (configuration.stateVersion ?? 1) === (maxVersion ?? (part ? 2 : 1)),
      PATIENT,
    )
    await node.ready(PATIENT)
    const db = new ReplicatedLevel({ node, machine, part }, 'shop', PATIENT)
    await db.put(`${key}1`, '')
    await node.takeSnapshot(PATIENT)
    await db.put(`${key}2`, '')
    const keys = await db.keys().all()
    await db.close()
    await node.stop()
    return keys.join(' ')
  }
  await keysAfter('a', {})
  expect(await keysAfter('b', { part: 'shop', maxVersion: 1 })).toBe('a1 a2 b1 b2')
  expect(await keysAfter('c', {})).toBe('a1 a2 b1 b2 c1 c2')
  await keysAfter('d', { part: 'shop' })
  expect(await keysAfter('e', { part: 'shop' })).toBe('a1 a2 b1 b2 c1 c2 d1 d2 e1 e2')
  expect(readdirSync(join(directory, 'states')).sort()).toEqual(['main', 'other'])
  await expect(keysAfter('f', {})).rejects.toMatchObject({ code: 'RAFT_VERSION' })
})
