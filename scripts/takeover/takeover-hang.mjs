// Measures how long an exclusive role stays vacant after the disk of the process that holds it hangs, with three
// processes and the default timings. It measures once with a follower holding the role, and once with the leader.
// Throws if two processes ever hold the role concurrently.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freeAddresses } from '../../test/support/free-addresses.js'

const IDS = ['a', 'b', 'c']
const TIMEOUT_MS = 90_000

export async function measureHang() {
  const folder = mkdtempSync(join(tmpdir(), 'helios-raft-takeover-'))
  const addresses = await freeAddresses(IDS.length)
  const members = Object.fromEntries(IDS.map((id, at) => [id, addresses[at]]))
  const processes = IDS.map((id) => start({ id, members, directory: join(folder, id) }))
  try {
    for (const role of ['follower', 'leader']) console.log(await hangHolder(processes, role))
  } finally {
    await Promise.all(processes.map(({ child, exited }) => (child.kill('SIGKILL'), exited)))
    rmSync(folder, { recursive: true, force: true })
  }
}

function start(options) {
  const child = fork(new URL('takeover-hang-process.mjs', import.meta.url), [JSON.stringify(options)])
  const seen = { id: options.id, child, exited: once(child, 'exit'), began: 0, ended: 0 }
  child.on('message', ({ type, at, ...state }) => Object.assign(seen, type === 'state' ? state : { [type]: at }))
  return seen
}

async function hangHolder(processes, role) {
  const runs = ({ began, ended }) => began > ended
  await until(() => processes.every(({ isReady }) => isReady), 'not all were ready')
  const holder = await until(() => processes.find(runs), 'no process ran the role')
  const leader = role === 'leader' ? holder : processes.find((other) => other !== holder)
  while (!leader.isLeader) {
    processes.find(({ isLeader }) => isLeader)?.child.send({ type: 'transfer', to: leader.id })
    await sleep(1_000)
  }
  const hungAt = Date.now()
  holder.child.send({ type: 'hang' })
  const next = await until(() => processes.find((other) => other !== holder && runs(other)), 'no process took over')
  await until(() => !runs(holder) && !holder.isReady, `${holder.id} did not stop`)
  if (next.began < holder.ended) throw new Error('two processes ran the role concurrently')
  const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`
  const text = `the role stopped after ${seconds(holder.ended - hungAt)}, and was unattended for ${seconds(next.began - holder.ended)}`
  holder.child.send({ type: 'continue' })
  return `hung disk on a ${role}: ${text}`
}

async function until(find, failure) {
  for (const end = Date.now() + TIMEOUT_MS; Date.now() < end; await sleep(20)) {
    const found = find()
    if (found) return found
  }
  throw new Error(`${failure} within ${TIMEOUT_MS / 1_000} s`)
}
