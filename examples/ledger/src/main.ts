// Runs a ledger on three processes. The leader is killed in the middle of the transfers, and a fourth process joins
// later. Exits with 1 unless every remaining process has exactly the expected balances and entries.
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command, Entry, Result, Transfer } from './ledger.js'
import { Server } from './server.js'

const CUSTOMERS = ['ann', 'bob', 'cat']
const DEPOSIT_CENTS = 100_000
const PAYMENT_COUNT = 300
const CLIENT_COUNT = 12
const MAX_ATTEMPTS = 5

const directory = mkdtempSync(join(tmpdir(), 'ledger-'))
const servers: Server[] = []
let callCount = 0
let repeatCount = 0

const running = (): Server[] => servers.filter(({ isKilled }) => !isKilled)
const money = (cents: number): string => (cents / 100).toFixed(2)

async function start(id: string): Promise<Server> {
  const addresses = await Promise.all(running().map(({ address }) => address))
  const server = new Server(id, { directory, join: addresses })
  servers.push(server)
  console.log(`${id} ${addresses.length === 0 ? 'starts the cluster' : 'joins'} at ${await server.address}`)
  return server
}

/**
 * Sends a command to the servers in turn until one answers. Retries are safe, because the ledger detects repeated
 * transfer ids.
 */
async function submit(command: Command): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    const server = running()[callCount++ % running().length]
    if (server === undefined) throw new Error('no server is running')
    try {
      return await server.call('submit', command)
    } catch (error) {
      if (attempt === MAX_ATTEMPTS) throw error
      repeatCount += 1
    }
  }
}

/**
 * Opens the accounts and returns their initial deposits, which come from the account `bank` so that all balances add up
 * to zero.
 */
async function openAccounts(): Promise<Transfer[]> {
  await submit({ type: 'open', account: 'bank', overdraftCents: CUSTOMERS.length * DEPOSIT_CENTS })
  const deposits = CUSTOMERS.map(
    (to): Transfer => ({ type: 'transfer', id: `deposit-${to}`, from: 'bank', to, cents: DEPOSIT_CENTS }),
  )
  for (const deposit of deposits) {
    await submit({ type: 'open', account: deposit.to, overdraftCents: 0 })
    strictEqual(await submit(deposit), 'done')
  }
  console.log(`${CUSTOMERS.join(', ')} open accounts with ${money(DEPOSIT_CENTS)} each`)
  const result = await submit({ type: 'transfer', id: 'yacht', from: 'ann', to: 'bob', cents: 5 * DEPOSIT_CENTS })
  console.log(`ann tries to pay bob ${money(5 * DEPOSIT_CENTS)}: ${result}`)
  return deposits
}

/** Returns a payment that is small enough to succeed in whatever order the payments run. */
function payment(at: number): Transfer {
  const [from = '', to = ''] = [at, at + 1].map((turn) => CUSTOMERS[turn % CUSTOMERS.length])
  return { type: 'transfer', id: `payment-${at + 1}`, from, to, cents: 100 + ((at * at) % 800) }
}

async function payAndKill(payments: readonly Transfer[], victim: Server): Promise<void> {
  console.log(
    `\n${CLIENT_COUNT} clients make ${payments.length} payments through all three processes, of which ${victim.id} leads`,
  )
  const queue = payments.values()
  let doneCount = 0
  const client = async (): Promise<void> => {
    for (const next of queue) {
      strictEqual(await submit(next), 'done')
      if (++doneCount !== payments.length / 3) continue
      console.log(`after ${doneCount}, ${victim.id} is killed`)
      await victim.kill()
    }
  }
  await Promise.all(Array.from({ length: CLIENT_COUNT }, client))
  console.log(`all ${doneCount} are done; ${repeatCount} got no answer and were sent again`)
}

function printStatement(entries: readonly Entry[]): void {
  for (const { number, transferId, cents, balanceCents } of entries) {
    console.log(`  ${number}  ${transferId.padEnd(12)}${money(cents).padStart(7)}${money(balanceCents).padStart(10)}`)
  }
}

/** Compares each process's balances with those that result from applying every transfer exactly once. */
async function audit(transfers: readonly Transfer[]): Promise<void> {
  const balanceCents: Record<string, number> = {}
  for (const { from, to, cents } of transfers) {
    balanceCents[from] = (balanceCents[from] ?? 0) - cents
    balanceCents[to] = (balanceCents[to] ?? 0) + cents
  }
  for (const server of running()) {
    const found = await server.call('audit')
    deepStrictEqual(found, { entryCount: 2 * transfers.length, balanceCents, problems: [] })
    const balances = Object.entries(found.balanceCents).map(([name, cents]) => `${name} ${money(cents)}`)
    console.log(`the books balance on ${server.id}: ${found.entryCount} entries; ${balances.join(', ')}`)
  }
}

async function run(): Promise<void> {
  const a = await start('a')
  const b = await start('b')
  const c = await start('c')
  const deposits = await openAccounts()
  const payments = Array.from({ length: PAYMENT_COUNT }, (_, at) => payment(at))
  const transfers = [...deposits, ...payments]

  const leaderId = await c.call('leaderWhenHealthy')
  const leader = servers.find(({ id }) => id === leaderId) ?? a
  const watcher = leader === b ? c : b
  const idsOfAnn = transfers.filter(({ from, to }) => from === 'ann' || to === 'ann').map(({ id }) => id)
  const [watched] = await Promise.all([watcher.call('watch', 'ann', idsOfAnn.length), payAndKill(payments, leader)])
  deepStrictEqual(watched.map(({ transferId }) => transferId).sort(), idsOfAnn.sort())
  console.log(`${watcher.id} followed ann's account meanwhile, and saw each of its ${watched.length} entries once\n`)

  const d = await start('d')
  console.log("d has caught up, and prints ann's latest entries:")
  printStatement(await d.call('statement', 'ann', 3))
  console.log()
  await audit(transfers)
}

async function cleanUp(): Promise<void> {
  await Promise.all(servers.map((server) => server.kill()))
  rmSync(directory, { recursive: true, force: true })
}

const interrupted = new Promise<never>((_, reject) => {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => reject(new Error(`stopped by ${signal}`)))
})
try {
  await Promise.race([run(), interrupted])
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
} finally {
  await cleanUp()
}
