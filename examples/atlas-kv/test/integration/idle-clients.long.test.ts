// More idle clients than the process has file descriptors. They stay connected, and the node still writes new segments
// and snapshots.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished, vi } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { freePorts } from './atlas-process.js'

const ATLASD = fileURLToPath(new URL('../../bin/helios-atlasd.js', import.meta.url))
const VALUE = 'x'.repeat(500_000)
const SET = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${VALUE.length}\r\n${VALUE}\r\n`

/** A server under `ulimit -n 100`. */
async function startLimited(store: string) {
  const directory = tempDirectory('atlas-idle-')
  const [resp = 0, http = 0, raft = 0] = await freePorts(3)
  const places = ['--listen', `127.0.0.1:${resp}`, '--http', `127.0.0.1:${http}`, '--raft-addr', `127.0.0.1:${raft}`]
  const flags = [...places, '--data-dir', directory, '--store', store, '--snapshot-threshold', '20']
  const server = spawn('sh', ['-c', 'ulimit -n 100; exec "$@"', 'sh', process.execPath, ATLASD, ...flags])
  const ended = once(server, 'exit')
  onTestFinished(async () => {
    server.kill('SIGKILL')
    await ended
  })
  let log = ''
  for (const stream of [server.stdout, server.stderr]) stream.on('data', (text) => (log += text))
  await vi.waitFor(() => expect(log).toContain('Serving clients'), { timeout: 30_000 })
  return { resp, http, log: () => log }
}

it.runIf(has('unixShell')).each(['wal', 'level'])(
  'a server using the %s storage engine rejects new clients before running out of file descriptors, and logs the rejection',
  { timeout: 120_000 },
  async (store) => {
    const { resp, http, log } = await startLimited(store)
    const writer = connect(resp, '127.0.0.1')
    const write = async (): Promise<string> => {
      writer.write(SET)
      return String((await once(writer, 'data'))[0])
    }
    expect(await write()).toBe('+OK\r\n')
    const idle = Array.from({ length: 150 }, () => connect(resp, '127.0.0.1').on('error', () => undefined))
    onTestFinished(() => [writer, ...idle].forEach((socket) => void socket.destroy()))
    const told = await Promise.any(idle.map((socket) => once(socket, 'data')))
    expect(String(told[0])).toBe('-ERR max number of clients reached\r\n')
    for (let count = 0; count < 80; count++) expect(await write()).toBe('+OK\r\n')
    const status = await fetch(`http://127.0.0.1:${http}/admin/status`)
    expect(status.status).toBe(200)
    // The writer holds one of the 23 client slots.
    expect(await status.json()).toMatchObject({ refusals: { count: 150 - 22 } })
    expect(log().match(/Rejecting clients.*ulimit -n/g)).toHaveLength(1)
    expect(log()).not.toMatch(/EMFILE|Snapshot failed/)
  },
)
