// Untrusted text from members, clients and other servers is escaped for display: it can't add lines or send terminal
// control sequences.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { encodeConfiguration } from 'helios-raft/core'
import { afterEach, describe, expect, it } from 'vitest'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import { utf8ByteString } from '../../src/state-machine/bytes.js'
import { entryLine } from '../../src/tools/entry-line.js'
import { runOperatorCommand } from '../../src/tools/operator.js'
import { CommandRunner, STATUS } from './resp-commands.js'

const FORGED = 'h:1\nid=node-9 leader=1 \u001b[2J\u009b1A\u202e'
const CONTROL = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202e]/
const member = { id: 'node-1', address: FORGED, suffrage: 'voter' as const, metadata: { resp: FORGED, http: 'x,y=1' } }
const configuration = { members: [member], votersOutgoing: [] }

let close = async (): Promise<void> => {}
afterEach(() => close())

/** Returns what atlasctl prints for the given server response. */
async function printed(line: string, answer: string): Promise<string> {
  const server = createServer((_request, response) => void response.setHeader('Connection', 'close').end(answer))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  close = () => new Promise((resolve) => void server.close(() => resolve()))
  const addr = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const command = resolveAtlasctlOptions([...line.split(' '), '--addr', addr], {}) as OperatorCommand
  return (await runOperatorCommand(command)).text
}

describe('untrusted text', () => {
  // Atlas KV promise: forged lines
  it("a member's address cannot inject lines or fields into RAFT NODES, RAFT STATUS or INFO", async () => {
    const runner = new CommandRunner({ ...STATUS, configuration, leader: member, explanation: FORGED })
    const nodes = await runner.ask('RAFT', 'NODES')
    expect(nodes.split('\n').filter((line) => line.startsWith('id='))).toHaveLength(1)
    expect(nodes.match(/ leader=/g)).toHaveLength(1)
    expect(nodes).toContain(' http=x\\u002cy\\u003d1')
    for (const reply of [await runner.ask('RAFT', 'STATUS'), runner.send('INFO', 'raft')]) {
      expect(reply.replaceAll('\r\n', '')).not.toMatch(/[\n\u001b\u009b]/)
    }
  })

  it('control characters from a client are escaped in RESP errors', () => {
    expect(new CommandRunner().send('nonsense', '\u001b[2J\u009b')).toContain('\\u001b[2J\\u009b')
  })

  it('UTF-8 in error and status replies stays as it is, except for its control characters', () => {
    const text = utf8ByteString('Größe 库存 it’s \u001b\u009b\u202e\n.')
    const shown = utf8ByteString('Größe 库存 it’s \\u001b\\u009b\\u202e .')
    const runner = new CommandRunner()
    expect(runner.send('EVAL', 'return {ok = ARGV[1]}', '0', text)).toBe(`+${shown}\r\n`)
    expect(runner.send('EVAL', 'return {err = ARGV[1]}', '0', text)).toBe(`-${shown}\r\n`)
    expect(runner.send('nonsense', text)).toContain(shown)
  })

  it.each(['h\nforged:1', 'h\r:1', 'h:1\n', 'h forged:1', 'h,forged:1', 'h\u001b:1', 'h\u2028:1', 'h:port'])(
    'a member whose metadata has the client address %j counts as having none in CLUSTER replies and ROLE',
    async (resp) => {
      const repliesWith = (address: string): Promise<string[]> => {
        const [self, other] = STATUS.configuration.members
        const leader = { ...other, metadata: { resp: address } }
        const members = [{ ...self, metadata: { resp: '127.0.0.1:6379' } }, leader]
        const status = { ...STATUS, role: 'follower', leader, configuration: { members, votersOutgoing: [] } }
        const commands = ['CLUSTER NODES', 'CLUSTER SLOTS', 'CLUSTER SHARDS', 'ROLE', 'INFO replication']
        return Promise.all(commands.map((command) => new CommandRunner(status).ask(...command.split(' '))))
      }
      expect(await repliesWith(resp)).toEqual(await repliesWith(''))
      expect((await repliesWith('[fe80::1%eth0]:1'))[0]).toContain(' fe80::1%eth0:1@7001 master ')
    },
  )

  // Atlas KV promise: forged lines
  it("untrusted text stays on one line in atlasctl's tables", async () => {
    const row = { ...member, change: null, isLeader: true, http: null, resp: FORGED, replication: null, lag: 0 }
    const answer = { leader: FORGED, term: 1, commitIndex: 1, seenBy: 'node-1', isJoint: false }
    const text = JSON.stringify({ ...answer, nodes: [{ ...row, lastContactMs: 0 }] })
    for (const line of ['members list', 'status']) {
      const shown = await printed(line, text)
      expect(shown).not.toMatch(CONTROL)
      expect(shown.split('\n').filter((row) => row.startsWith('id=node-9'))).toEqual([])
      await close()
    }
  })

  // Atlas KV promise: forged lines
  it('a dump of the Raft log prints a configuration entry on one line, even if the entry contains newlines or terminal control characters', () => {
    const entry = { index: 1, term: 1, type: 'configuration' as const, timestamp: 1e300 }
    const line = entryLine({ ...entry, data: encodeConfiguration(configuration) }, false)
    expect(line).toContain('1 1 configuration 1e+300 ms ')
    expect(line).not.toMatch(/[\n\u001b\u009b\u202e]/)
  })
})

describe('atlasctl against a server that is not a node', () => {
  it.each(['members list', 'members add n2 h:2', 'members remove n2', 'transfer-leader', 'snapshot', 'status'])(
    'atlasctl %s fails with "not an Atlas KV node" when the server returns unexpected JSON',
    async (line) => {
      await expect(printed(line, '{"hello":"world"}')).rejects.toThrow(/is not an Atlas KV node: its answer lacks "/)
    },
  )
})
