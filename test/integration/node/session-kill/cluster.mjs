// Three counter processes that are killed and restarted while clients increment through sessions. Each client retries a
// sequence number on any node until it is acknowledged.
import { setTimeout as pause } from 'node:timers/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { NodeProcess } from '../../support/node-process.mjs'
import { SessionClient } from '../../support/session-client.mjs'

const PROGRAM = fileURLToPath(new URL('./node.mjs', import.meta.url))
const IDS = ['a', 'b', 'c']
const CLIENT_TIMINGS = { openMs: 2_000, writeMs: 300, retryMs: 10, idleMs: 20 }

/**
 * Runs for `seconds`, killing the leader every `killMs`, and longer if needed to reach `leastKills`. Returns the
 * numbers of acknowledged increments, attempts and killed leaders, and each node's final counter value.
 */
export async function run({
  directory,
  seconds,
  leastKills = 1,
  clients: count = 8,
  killMs = 2_000,
  flights,
  onProgress = () => {},
}) {
  const processes = IDS.map((id) => new NodeProcess({ id, directory, program: PROGRAM }))
  let isOver = false
  try {
    await Promise.all(processes.map((each) => each.listen()))
    const bootstrap = processes.map(({ id, address }) => ({ id, address }))
    const start = (each) => each.run({ bootstrap, flight: flights && join(flights, `${each.id}.flight`) })
    await Promise.all(processes.map(start))
    const options = { ...CLIENT_TIMINGS, processes }
    const clients = Array.from({ length: count }, (_, at) => new SessionClient(`client-${at}`, options))
    const endsAt = Date.now() + 1_000 * seconds
    const work = clients.map((client) => client.work(() => isOver))
    let kills = 0
    while (Date.now() < endsAt - killMs || kills < leastKills) {
      await pause(killMs)
      const leader = await leaderOf(processes)
      if (leader === undefined) continue
      await leader.kill()
      kills += 1
      await leader.listen()
      await start(leader)
      onProgress({ kills, acknowledged: sum(clients, 'acknowledged') })
    }
    await pause(Math.max(0, endsAt - Date.now()))
    isOver = true
    await Promise.all(work)
    const values = await Promise.all(processes.map((each) => each.ask('value')))
    await Promise.all(processes.map((each) => each.ask('stop')))
    return { acknowledged: sum(clients, 'acknowledged'), attempts: sum(clients, 'attempts'), kills, values }
  } finally {
    isOver = true
    for (const each of processes) each.end()
  }
}

async function leaderOf(processes) {
  for (const each of processes) {
    if (!each.isUp) continue
    const { role } = await each.ask('status').catch(() => ({ role: 'gone' }))
    if (role === 'leader') return each
  }
  return undefined
}

function sum(list, name) {
  return list.reduce((total, each) => total + each[name], 0)
}
