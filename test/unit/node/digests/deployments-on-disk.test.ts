// The two moves to disk of docs/how-to/keep-the-state-on-disk.md, with the log in files and the state in LevelDB.
// @module-tag slow
import { Level } from 'level'
import type { StateMachine } from 'helios-raft'
import { json } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { DeployedCluster, type Ending, type Release } from '../../../support/deployed-cluster.js'

const ABC = ['a', 'b', 'c']
const RECIPE = '../../../../examples/state-on-disk/src'
const PAGE = '/home'

let importCount = 0

/** The recipe keeps its state machines in module variables, so each process needs its own copy of the module. */
const importRecipe = (name: string) => import(/* @vite-ignore */ `${RECIPE}/${name}.ts?copy=${importCount++}`)

const inMemory: Release = async () => {
  const { visits } = await importRecipe('visits')
  return { stateMachine: visits, add: (node) => node.propose(PAGE), total: () => visits.state.counts.get(PAGE) ?? 0 }
}

const withLevelState: Release = async () => {
  const { visits, visit, countOf, moveToDisk } = await importRecipe('visits-on-disk')
  return {
    stateMachine: visits,
    add: (node) => visit(visits.through(node), PAGE),
    total: () => countOf(PAGE),
    move: (node: unknown) => moveToDisk(visits.through(node)),
  }
}

class Total implements StateMachine<number, number, Uint8Array> {
  cents = 0

  apply(cents: number): number {
    return (this.cents += cents)
  }

  digest(): string {
    return String(this.cents)
  }

  snapshot(): Uint8Array {
    return Buffer.from(String(this.cents))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.cents = (await json(chunks)) as number
  }
}

/** Gives a state machine a database for its one number. It keeps all receipts, which a short test can afford. */
function diskFor(state: { cents: number }): NonNullable<StateMachine['disk']> {
  let db: Level<string, Uint8Array>
  return {
    async open({ folder }) {
      db = new Level(folder!, { valueEncoding: 'view' })
      state.cents = Number(Buffer.from((await db.get('cents')) ?? []).toString())
      return db.values({ gt: 'receipt' }).all()
    },
    commit({ index, receipt }) {
      const cents = Buffer.from(String(state.cents))
      return db.batch().put('cents', cents).put(`receipt/${index}`, receipt).write({ sync: true })
    },
    close: () => db.close(),
  }
}

function totalRelease(hasDisk: boolean): Release {
  return () => {
    const total = new Total()
    return { stateMachine: Object.assign(total, hasDisk && { disk: diskFor(total) }), total: () => total.cents }
  }
}

async function begin(release: Release): Promise<DeployedCluster> {
  const cluster = await new DeployedCluster({ isOnDisk: true }).begin(release)
  cluster.startWrites()
  await cluster.someWrites()
  return cluster
}

async function restartEach(cluster: DeployedCluster, ids: string[], release: Release, ending: Ending): Promise<void> {
  for (const id of ids) {
    expect(await cluster.restart([id], release, ending)).toEqual(['ready'])
    await cluster.someWrites()
  }
}

describe.each([
  { ids: ['a', 'b', 'c'], ending: 'stop' as const },
  { ids: ['c', 'b', 'a'], ending: 'crash' as const },
])('restarting $ids by $ending', { timeout: 120_000 }, ({ ids, ending }) => {
  it('moves the data to a LevelState without an alarm', async () => {
    const cluster = await begin(inMemory)
    await cluster.node('b').takeSnapshot()
    await restartEach(cluster, ids, withLevelState, ending)
    const versions = () => ABC.map((id) => cluster.node(id).status().configuration?.stateVersion)
    await expect.poll(versions, { timeout: 60_000 }).toEqual([2, 2, 2])

    await (cluster.program('a') as unknown as { move(node: unknown): Promise<void> }).move(cluster.node('a'))
    await cluster.someWrites()
    await cluster.node('c').takeSnapshot()
    await restartEach(cluster, ids, withLevelState, ending)
    expect(await cluster.restart(ABC, withLevelState, ending)).toEqual(['ready', 'ready', 'ready'])

    await cluster.expectIntact()
  })

  it('a deployment gives a class a disk without an alarm', async () => {
    const cluster = await begin(totalRelease(false))
    await cluster.node('b').takeSnapshot()
    await restartEach(cluster, ids, totalRelease(true), ending)

    await cluster.node('c').takeSnapshot()
    await restartEach(cluster, ids, totalRelease(true), ending)
    expect(await cluster.restart(ABC, totalRelease(true), ending)).toEqual(['ready', 'ready', 'ready'])

    await cluster.expectIntact()
  })
})
