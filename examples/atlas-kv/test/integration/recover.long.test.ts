// H120 with real processes: after quorum loss, `atlasctl recover` lets one survivor continue alone. If the old majority
// returns, each side refuses the other (H50).
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasCluster, AtlasProcess, cleanUp, freePorts, poll } from './atlas-process.js'

afterEach(cleanUp)

/** Runs atlasctl until it exits. */
async function atlasctl(...args: string[]): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const process = new AtlasProcess('atlasctl.js', args, { cwd: tempDirectory() })
  const { code } = await process.exited
  return { code, stdout: process.stdout, stderr: process.stderr }
}

async function call(port: number, ...words: string[]): Promise<unknown> {
  const client = await RespClient.connect(port)
  const answer = await client.call(...(words as [string]))
  client.close()
  return answer
}
const set = (port: number, key: string) => poll(async () => (await call(port, 'SET', key, 'v')) === 'OK')

describe('atlasctl recover', () => {
  it('after quorum loss, atlasctl recover makes a surviving node the only voter, and that node refuses the former members if they return', {
    timeout: 180_000,
  }, async () => {
    const cluster = await AtlasCluster.start()
    const one = cluster.node('node-1')
    const two = cluster.node('node-2')
    for (let key = 0; key < 10; key++) await set(two.resp, `k${key}`)
    await poll(async () => (await call(one.resp, 'GET', 'k9')) === 'v')
    const args = ['--data-dir', cluster.directory('node-1'), '--members', `node-1=127.0.0.1:${one.raft}`]
    const running = await atlasctl('recover', ...args)
    expect(running).toMatchObject({ code: 1, stdout: '' })
    expect(running.stderr).toMatch(/^atlasctl: cannot recover .*in use/)

    const { lastIndex, currentTerm } = await cluster.status('node-1')
    await Promise.all(['node-1', 'node-2', 'node-3'].map((id) => cluster.kill(id)))
    const found = `last entry ${lastIndex} of term ${currentTerm}, snapshot 0, members node-1, node-2, node-3\n`
    const told = await atlasctl('recover', ...args, '--dry-run')
    expect(told).toMatchObject({ code: 0, stderr: '' })
    expect(told.stdout).toContain(found)
    expect(told.stdout).toContain('nothing was changed')
    const done = await atlasctl('recover', ...args)
    expect(done).toMatchObject({ code: 0, stderr: '' })
    // The dry run changed nothing.
    expect(done.stdout).toContain(found)
    expect(done.stdout).toContain('node-1 is the only voter now')
    expect(done.stdout).toContain('on one machine only')

    const survivor = cluster.startNode('node-1')
    await cluster.ready()
    for (let key = 0; key < 10; key++) expect(await call(one.resp, 'GET', `k${key}`)).toBe('v')
    await set(one.resp, 'new')
    const before = await cluster.status('node-1')

    // The old majority returns, elects its own leader, and writes data that the survivor never sees.
    const old = [cluster.startNode('node-2'), cluster.startNode('node-3')]
    await set(two.resp, 'theirs')
    expect(await call(two.resp, 'GET', 'new')).toBeNull()
    await survivor.waitForOutput(/Peer refused.*bootstrap id.*must be wiped and added again/)
    // The node that is dialled does the refusing, so node-2 must be a member for the survivor to dial it.
    const at = `http://127.0.0.1:${one.http}/admin/nodes`
    const learner = JSON.stringify({ id: 'node-2', address: `127.0.0.1:${two.raft}`, suffrage: 'learner' })
    expect((await fetch(at, { method: 'POST', body: learner })).ok).toBe(true)
    await old[0]?.waitForOutput(/Peer refused.*peer 'node-1' has bootstrap id/)
    expect((await fetch(`${at}/node-2`, { method: 'DELETE' })).ok).toBe(true)
    expect(await call(one.resp, 'GET', 'theirs')).toBeNull()
    expect(await cluster.status('node-1')).toMatchObject({ role: 'leader', currentTerm: before.currentTerm })

    // Once wiped and added again, it is an ordinary member.
    await Promise.all(['node-2', 'node-3'].map((id) => cluster.kill(id)))
    cluster.wipe('node-2')
    await cluster.rejoin('node-2', one.http)
    await cluster.ready()
    expect(await call(two.resp, 'GET', 'new')).toBe('v')
    expect(await call(two.resp, 'GET', 'theirs')).toBeNull()
  })

  it('atlasctl recover rejects a data directory that is missing, is empty or belongs to another node, and creates no files', async () => {
    const directory = join(tempDirectory(), 'none')
    const missing = await atlasctl('recover', '--data-dir', directory, '--members', 'node-1=h:1')
    expect(missing).toMatchObject({ code: 1, stdout: '' })
    expect(missing.stderr).toMatch(/cannot read .*none\/raft" \(--data-dir\)/)
    expect(existsSync(directory)).toBe(false)
    expect(await atlasctl('recover', '--data-dir', directory)).toMatchObject({ code: 2, stdout: '' })

    const empty = tempDirectory()
    mkdirSync(join(empty, 'raft'))
    const flags = ['--data-dir', empty, '--members', 'node-1=h:1', '--dry-run']
    const unused = await atlasctl('recover', ...flags)
    expect(unused).toMatchObject({ code: 1, stdout: '' })
    expect(unused.stderr).toMatch(/cannot read .*\/raft" \(--data-dir\): no node has a log there/)
    expect(readdirSync(join(empty, 'raft'))).toEqual([])

    const data = tempDirectory()
    // A member's stored address must be dialable.
    const [raft] = await freePorts(1)
    const server = new AtlasProcess('helios-atlasd.js', [
      `--data-dir=${data}`,
      '--listen=127.0.0.1:0',
      `--raft-addr=127.0.0.1:${raft}`,
    ])
    await server.waitForOutput(/is the LEADER/)
    await server.kill('SIGTERM')
    const other = await atlasctl('recover', '--data-dir', data, '--members', 'node-2=h:1')
    expect(other.code).toBe(1)
    expect(other.stderr).toMatch(/these stores belong to node 'node-1', not to 'node-2'/)
  })
})
