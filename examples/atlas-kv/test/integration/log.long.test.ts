// A server's log across restarts and offline: it stays in the store it was created with, and atlasctl can read it while
// no server is running.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

const ATLASCTL = fileURLToPath(new URL('../../bin/atlasctl.js', import.meta.url))

let data = ''
let port = 0
let raft = 0
beforeEach(async () => {
  data = tempDirectory()
  ;[port = 0, raft = 0] = await freePorts(2)
})
afterEach(cleanUp)

const server = (...flags: string[]) =>
  new AtlasProcess('helios-atlasd.js', [
    `--data-dir=${data}`,
    `--listen=127.0.0.1:${port}`,
    `--raft-addr=127.0.0.1:${raft}`,
    ...flags,
  ])

async function atlasctl(...args: string[]): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const process = new AtlasProcess('atlasctl.js', args)
  const { code } = await process.exited
  return { code, stdout: process.stdout, stderr: process.stderr }
}

async function call(...words: [string, ...string[]]): Promise<unknown> {
  const client = await RespClient.connect(port)
  const answer = await client.call(...words)
  client.close()
  return answer
}

describe('the log of a server', () => {
  it('a restarted server keeps the storage engine that its log was created with, and refuses to start if --store names a different engine', async () => {
    const first = server('--store=level')
    await first.waitForOutput(/is the LEADER/)
    expect(await call('SET', 'k', 'v')).toBe('OK')
    await first.kill()

    const refused = server('--store=wal')
    expect(await refused.exited).toMatchObject({ code: 1 })
    expect(refused.stderr).toMatch(
      /^helios-atlasd: ".*raft" holds a log in the store level, but wal is asked for: leave --store/,
    )
    expect(readdirSync(join(data, 'raft'))).not.toContain('wal')

    const again = server()
    await again.waitForOutput(/The existing log stays in its store.*level/)
    await again.waitForOutput(/is the LEADER/)
    expect(await call('GET', 'k')).toBe('v')
    await again.kill('SIGTERM')
  })

  it('atlasctl log verify and dump work offline, and verify refuses while the server is running', async () => {
    const running = server()
    await running.waitForOutput(/is the LEADER/)
    for (let key = 0; key < 50; key++) expect(await call('SET', `k${key}`, 'secret')).toBe('OK')
    const busy = await atlasctl('log', 'verify', data)
    expect(busy).toMatchObject({ code: 1, stdout: '' })
    expect(busy.stderr).toContain(`in use by process ${running.child.pid}`)
    await running.kill()

    const verified = await atlasctl('log', 'verify', data)
    expect(verified).toMatchObject({ code: 0, stderr: '' })
    expect(verified.stdout).toMatch(/store wal\nentries: 1\.\.\d+ .*The log is intact\.\n$/s)
    const dumped = await atlasctl('log', 'dump', data)
    expect(dumped).toMatchObject({ code: 0, stderr: '' })
    expect(dumped.stdout.match(/ set "k\d+" \(6 bytes\)\n/g)).toHaveLength(50)
    expect(dumped.stdout).not.toContain('secret')
    expect(await atlasctl('log', 'verify', join(data, 'none'))).toMatchObject({ code: 1, stdout: '' })
  })

  it.runIf(has('unixShell'))('atlasctl log dump exits cleanly when its output pipe closes early', async () => {
    const running = server()
    await running.waitForOutput(/is the LEADER/)
    for (let i = 0; i < 5; i++) expect(await call('SET', 'large', 'x'.repeat(900_000))).toBe('OK')
    await running.kill('SIGTERM')
    const pipe = `"${process.execPath}" "${ATLASCTL}" log dump "${data}" --values | head -c 10; exit \${PIPESTATUS[0]}`
    const child = spawn('bash', ['-c', pipe], { stdio: ['ignore', 'ignore', 'pipe'] })
    let stderr = ''
    child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()))
    const [code] = (await once(child, 'close')) as [number]
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  })
})
