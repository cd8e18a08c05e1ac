// The processor time that an Atlas KV server needs to list all its keys over HTTP, in pages of 100:
// `node examples/atlas-kv/benchmarks/list-keys.mjs [KEYS...]` on a built package, 30,000 and 300,000 keys by default. Each size gets a new
// server, whose first listing is measured. The time is read from `/metrics`, and includes the garbage collector's threads.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { RespClient } from '../dist/resp/resp-client.js'
import { freeNodes } from '../dist/tools/local-cluster.js'

const PROGRAM = fileURLToPath(new URL('../bin/helios-atlasd.js', import.meta.url))
const KEYS_PER_COMMAND = 1_000

const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [30_000, 300_000]
let firstSeconds = null
for (const count of counts) {
  const seconds = await measure(count)
  firstSeconds ??= seconds
  console.log(
    `${count} keys: ${seconds.toFixed(2)} s of processor time, ${(seconds / firstSeconds).toFixed(1)} times the first`,
  )
}

async function measure(count) {
  const [{ resp, http, raft }] = await freeNodes()
  const directory = mkdtempSync(join(tmpdir(), 'atlas-list-'))
  const ports = [`--listen=127.0.0.1:${resp}`, `--http=127.0.0.1:${http}`, `--raft-addr=127.0.0.1:${raft}`]
  const flags = [PROGRAM, '--raft=false', `--data-dir=${directory}`, ...ports]
  const server = spawn(process.execPath, flags, { stdio: ['ignore', 'ignore', 'inherit'] })
  const exited = once(server, 'exit')
  const get = (path) => fetch(`http://127.0.0.1:${http}${path}`)
  try {
    while ((await get('/readyz').catch(() => null))?.ok !== true) {
      if (server.exitCode !== null) throw new Error(`the server exited with code ${server.exitCode}`)
      await wait(100)
    }
    await load(resp, count)
    const before = await processorSeconds(get)
    const listed = await listAll(get)
    if (listed !== count) throw new Error(`${listed} of ${count} keys were listed`)
    return (await processorSeconds(get)) - before
  } finally {
    server.kill()
    await exited
    rmSync(directory, { recursive: true })
  }
}

async function load(port, count) {
  const client = await RespClient.connect(port)
  for (let first = 0; first < count; first += KEYS_PER_COMMAND) {
    const length = Math.min(KEYS_PER_COMMAND, count - first)
    await client.call('MSET', ...Array.from({ length }, (_, at) => [`user:${first + at}`, 'v']).flat())
  }
  client.close()
}

async function listAll(get) {
  let count = 0
  for (let path = '/kv?prefix=user:'; path !== null;) {
    const { keys, next } = await (await get(path)).json()
    count += keys.length
    path = next
  }
  return count
}

async function processorSeconds(get) {
  const text = await (await get('/metrics')).text()
  return Number(/^process_cpu_seconds_total\S* (\S+)$/m.exec(text)[1])
}
