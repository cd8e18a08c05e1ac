// Runs atlasctl against a cluster of real processes, and checks its output, effects and exit codes.
import { afterEach, describe, expect, it } from 'vitest'
import { AtlasCluster, AtlasProcess, cleanUp, poll } from './atlas-process.js'

afterEach(cleanUp)

async function atlasctl(line: string): Promise<{ code: number | null; text: string }> {
  const process = new AtlasProcess('atlasctl.js', line.split(' '))
  const { code } = await process.exited
  return { code, text: `${process.stdout}${process.stderr}` }
}

describe('atlasctl on a running cluster', () => {
  it('atlasctl shows status, transfers leadership, changes members, and exits with 1 on a problem', async () => {
    const cluster = await AtlasCluster.start()
    const addr = `--addr 127.0.0.1:${cluster.node('node-1').http}`
    // Wait until all nodes have announced their addresses.
    await poll(async () => (await atlasctl(`status ${addr}`)).code === 0)
    const { text } = await atlasctl(`status ${addr}`)
    expect(text).toMatch(/^node +address +state +voter +term +commit +applied +lag +last contact +round trip\n/)
    expect(text).toMatch(
      /\nnode-2 +127\.0\.0\.1:\d+ +(leader|follower) +yes +\d+ +\d+ +\d+ +\d+ +\d+ ms +(-|[\d.]+ ms)\n/,
    )
    expect(text).toMatch(
      /\none more voter may fail\nhealthy: all 3 members answer, node-\d leads in term \d+\nAll commit indices match - cluster is consistent!\n$/,
    )

    const leader = await cluster.leader()
    const [first = '', second = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader)
    expect(await atlasctl(`transfer-leader ${first} ${addr}`)).toEqual({ code: 0, text: `${first} leads\n` })
    expect(await atlasctl(`members demote ${second} ${addr}`)).toEqual({ code: 0, text: `${second} is a learner\n` })
    expect((await atlasctl(`members list ${addr}`)).text).toMatch(new RegExp(`\\n${second} .* learner `))
    expect(await atlasctl(`members promote ${second} ${addr}`)).toEqual({ code: 0, text: `${second} is a voter\n` })
    expect((await atlasctl(`snapshot ${addr}`)).text).toMatch(/^the state of index \d+ is saved\n$/)
    const nobody = await atlasctl(`members remove node-9 ${addr}`)
    expect(nobody.code).toBe(1)
    expect(nobody.text).toMatch(/^atlasctl: .* refused: 'node-9' is not a member of this cluster\n$/)

    await cluster.kill('node-3')
    const unhealthy = await atlasctl(`status ${addr}`)
    expect(unhealthy.code).toBe(1)
    expect(unhealthy.text).toMatch(/\nunhealthy: .*node-3 does not answer\b/)
    const gone = await atlasctl(`members list --addr 127.0.0.1:${cluster.node('node-3').http}`)
    expect(gone.code).toBe(1)
    expect(gone.text).toMatch(/^atlasctl: no answer from 127\.0\.0\.1:\d+: .*; name another node with --addr\n$/)
  })

  it('atlasctl doctor reports a node that is down, suggests a fix, and exits with 1', async () => {
    const cluster = await AtlasCluster.start()
    const leader = await cluster.leader()
    const addr = `--addr 127.0.0.1:${cluster.node(leader).http}`
    /**
     * Returns only cluster findings, because the test machine may have a slow or full disk, or be too busy to respond
     * quickly.
     */
    const findings = async (): Promise<readonly { kind: string; severity: string; members: readonly string[] }[]> => {
      const { text } = await atlasctl(`doctor ${addr} -o json`)
      const answer = JSON.parse(text) as { findings: Awaited<ReturnType<typeof findings>> }
      return answer.findings.filter(({ kind, severity }) => !kind.endsWith('Disk') && severity !== 'advice')
    }
    // Wait until all nodes have announced their addresses.
    await poll(async () => (await findings()).length === 0)
    const [gone = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader)
    await cluster.kill(gone)
    await poll(async () => (await findings()).some(({ kind }) => kind === 'down'))
    expect(await findings()).toMatchObject([{ kind: 'down', members: [gone] }])
    const { code, text } = await atlasctl(`doctor ${addr}`)
    expect(code).toBe(1)
    expect(text).toMatch(
      new RegExp(`warning: '${gone}' is silent: '.*' leads and has not heard from it for .*\\n  Start '${gone}'`),
    )
  }, 180_000)

  it('atlasctl put, get, del, drill and bench work against a running cluster', async () => {
    const cluster = await AtlasCluster.start()
    const { http, resp } = cluster.node('node-2')
    const addr = `--addr 127.0.0.1:${http}`
    expect((await atlasctl(`put a 1 ${addr}`)).text).toMatch(/^written at index \d+\n$/)
    expect(await atlasctl(`get a ${addr}`)).toEqual({ code: 0, text: '1\n' })
    const drill = await atlasctl(`drill ${addr}`)
    expect(drill.text).toMatch(/\na new cluster served it after \d+ ms\nkeys compared: 1; all are the same\n$/)
    expect(drill.code).toBe(0)
    expect(await atlasctl(`del a ${addr}`)).toEqual({ code: 0, text: 'deleted\n' })
    expect(await atlasctl(`del a ${addr}`)).toEqual({ code: 1, text: 'there was no such key\n' })
    const { text, code } = await atlasctl(`bench --seconds 1 --clients 4 -o json --addr 127.0.0.1:${resp}`)
    const { results } = JSON.parse(text) as { results: readonly { operation: string; perSecond: number }[] }
    expect(results.map(({ operation, perSecond }) => [operation, perSecond > 0])).toEqual([
      ['SET', true],
      ['GET', true],
    ])
    expect(code).toBe(0)
    const client = await cluster.connect(resp)
    expect(await client.call('DBSIZE')).toBe(0)
    client.close()
  })
})
