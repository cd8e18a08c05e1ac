// A user's own state machine starts on the data that a release wrote for it with `make.mjs`. That includes the answer for
// the replay check: hashing a state differently would stop a correct node, and overlooking the answer would start a wrong
// one.
// @module-tag slow
import { readdirSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { createStateMachine, MemoryNetwork, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { tempDirectory } from '../../support/temp-directory.js'
import { createAccounts, type OwnMachine, type ProgramOptions, Totals } from './own-machines.mjs'

const RELEASES = join(import.meta.dirname, '../../golden/releases')
const BEFORE_REPLAY_CHECK = ['dc1e10d', 'ca33881', '94a8cea']
const STORES = { wal: walStorage, level: levelStorage }
const IDS = Array.from({ length: 10 }, (_, at) => `account-${at}`)
const ACCOUNT = { sum: 6, cents: 600n, share: 6 / 7, key: Uint8Array.of(0, 255), changedAt: expect.any(Date) }
const PROGRAMS = {
  plain: {
    create: (options: ProgramOptions) => createAccounts(createStateMachine, options),
    storedState: {
      accounts: new Map(IDS.map((id) => [id, ACCOUNT])),
      names: new Set(IDS.map((id) => `${id} ä値🎈`)),
      recent: IDS.slice(-3).map((id) => ({ id, isFirst: false, remark: null })),
      total: 60,
    },
  },
  class: {
    create: (options: ProgramOptions) => new Totals(options),
    storedState: Object.fromEntries(IDS.map((id) => [id, 6])),
  },
}

const releases = readdirSync(RELEASES).filter((release) => !BEFORE_REPLAY_CHECK.includes(release))

describe.each(releases)("users' state machines on the data of release %s", (release) => {
  describe.each([
    ['plain', 'wal'],
    ['plain', 'level'],
    ['class', 'wal'],
    ['class', 'level'],
  ] as const)('%s, %s', (kind, store) => {
    const { create, storedState } = PROGRAMS[kind]

    async function copyFixture(): Promise<string> {
      const directory = tempDirectory('helios-released-')
      await cp(join(RELEASES, release, 'own-machines', `${kind}-${store}`), directory, { recursive: true })
      return directory
    }

    async function start(directory: string, stateMachine: OwnMachine) {
      const transport = new MemoryNetwork().transport('a')
      const node = new RaftNode({ id: 'a', stateMachine, transport, ...STORES[store]({ directory }) })
      onTestFinished(() => node.stop())
      try {
        await node.start()
        await node.ready()
      } catch (error) {
        await node.stop()
        throw error
      }
      return node
    }

    it('the same apply passes the replay check, has the stored state, and keeps a new write', async () => {
      const directory = await copyFixture()
      const machine = create({ version: 2 })
      const node = await start(directory, machine)
      expect(machine.state).toEqual(storedState)
      expect((await node.propose({ id: 'new', amount: 1 })).result).toBe(61)
      await node.stop()

      const restarted = await start(directory, create({ version: 2 }))
      expect((await restarted.propose({ id: 'new', amount: 1 })).result).toBe(62)
    })

    it("a changed apply is refused by the release's stored answer, and the earlier program then starts", async () => {
      const directory = await copyFixture()
      await expect(start(directory, create({ version: 2, fee: 1 }))).rejects.toMatchObject({
        code: 'RAFT_STOPPED',
        cause: { code: 'RAFT_DIVERGED', message: expect.stringContaining('replaying its log gives another state') },
      })

      const machine = create({ version: 2 })
      await start(directory, machine)
      expect(machine.state).toEqual(storedState)
    })
  })
})
