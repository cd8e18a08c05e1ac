// A server whose terminal has stalled, as with Ctrl-S, keeps serving and can still be stopped.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { cleanUp, freePorts, poll } from './atlas-process.js'

const SERVER = fileURLToPath(new URL('../../bin/helios-atlasd.js', import.meta.url))
const CTRL_S = '\u0013'

afterEach(cleanUp)

// Atlas KV promise: unread log output
it.runIf(has('script'))('a server keeps serving and exits on SIGTERM while its terminal is stalled', async () => {
  const [resp = 0, raft = 0] = await freePorts(2)
  const addresses = `--listen=127.0.0.1:${resp} --raft-addr=127.0.0.1:${raft}`
  const command = `exec '${process.execPath}' '${SERVER}' --data-dir='${tempDirectory()}' ${addresses}`
  const terminal = spawn('script', ['-qefc', command, '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(terminal, 'exit')
  try {
    let shown = ''
    terminal.stdout.on('data', (chunk: Buffer) => (shown += chunk.toString()))
    await poll(async () => shown.includes('is the LEADER'))
    const client = await RespClient.connect(resp)
    terminal.stdin.write(CTRL_S)
    // Each snapshot logs a line. Once twenty in a row show none, the terminal has stalled.
    let before = ''
    let silent = 0
    await poll(async () => {
      expect(await client.call('SET', 'k', 'v')).toBe('OK')
      expect(await client.call('RAFT', 'SNAPSHOT')).not.toBeInstanceOf(Error)
      expect(await client.call('GET', 'k')).toBe('v')
      silent = shown === before ? silent + 1 : 0
      before = shown
      return silent === 20
    })
    const pid = /process_id:(\d+)/.exec(String(await client.call('INFO', 'server')))?.[1]
    process.kill(Number(pid), 'SIGTERM')
    expect(await exited).toEqual([0, null])
  } finally {
    terminal.kill('SIGKILL')
  }
})
