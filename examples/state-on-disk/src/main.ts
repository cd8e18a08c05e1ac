// Pays into an account, restarts, and pays again. `node dist/main.js sqlite` uses SQLite instead of LevelDB.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { consoleLogger, MemoryNetwork } from 'helios-raft'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'
import type { Command, Result } from './bank.js'
import { LevelBank } from './level-bank.js'
import { SqliteBank } from './sqlite-bank.js'

const Bank = process.argv[2] === 'sqlite' ? SqliteBank : LevelBank

async function payIn(options: ClusterOptions): Promise<void> {
  const bank = new Bank()
  const cluster = await openCluster({ ...options, states: { bank } })
  await cluster.state<Command, Result>('bank').propose({ type: 'deposit', to: 'ann', amount: 100 })
  const { value } = await cluster.node.read(() => bank.balance('ann'))
  console.log(`ann has ${value}`)
  await cluster.close()
}

const directory = await mkdtemp(join(tmpdir(), 'state-on-disk-'))
const start = () =>
  payIn({ id: 'a', directory, transport: new MemoryNetwork().transport('a'), node: { logger: consoleLogger('error') } })
try {
  await start()
  console.log('restarting')
  await start()
} finally {
  await rm(directory, { recursive: true })
}
