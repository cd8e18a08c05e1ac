// Config files of both layouts, as people really save them: each either parses to the same settings or is rejected with
// line, column and cause.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parseConfigFile } from '../../src/config/config-file.js'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { checkConfig } from '../../src/server/check-config.js'
import { HOW_TO_SAVE, OTHER_ENCODINGS } from '../../../../test/support/encodings.js'

const CONFIGS = new URL('../../configs/', import.meta.url)

function resolve(content: string | Uint8Array, args: readonly string[] = [], environment: Record<string, string> = {}) {
  const file = parseConfigFile(Buffer.from(content as string), 'f.yaml')
  const options = resolveAtlasOptions(args, environment, file)
  if (typeof options === 'string' || 'text' in options) throw new Error(JSON.stringify(options))
  return options
}

function sample(name: string): string {
  return readFileSync(new URL(name, CONFIGS), 'utf8')
}

/** Returns the options without the fields that contain line and column numbers. */
function meaning(content: string | Uint8Array, args: readonly string[] = []) {
  const { clusterSettings: _, given: __, ...options } = resolve(content, args)
  return options
}

describe('a configuration file', () => {
  it('a config file with an atlas section sets the matching options', () => {
    expect(resolve(sample('cluster-node2.yaml'))).toMatchObject({
      dataDirectory: './data/node2',
      raftDirectory: './data/node2/raft',
      nodeId: 'node-2',
      resp: { host: '127.0.0.1', port: 6380 },
      http: { port: 8444 },
      raft: { port: 7001 },
      peers: [
        { id: 'node-1', address: '127.0.0.1:7000' },
        { id: 'node-3', address: '127.0.0.1:7002' },
      ],
      electionTimeoutMs: 500,
      heartbeatIntervalMs: 100,
      snapshot: { everyEntries: undefined, everyMs: 300_000 },
      warnings: [],
    })
  })

  it("the number of retained log entries is left to the library's default unless a key or a flag sets it", () => {
    const kept = (content: string, flags: string[] = []) => resolve(content, flags).snapshot.trailingEntries
    expect(kept(sample('default.yaml'))).toBeUndefined()
    expect(kept(sample('default.yaml'), ['--snapshot-keep', '0'])).toBe(0)
    expect(kept('raft: {log_compaction_threshold: 10000}')).toBe(10_000)
  })

  it('nodes on one machine get distinct client ports if the config file sets none', () => {
    for (const at of [1, 2, 3]) {
      const content = sample(`cluster-node${at}.yaml`).replace(/ {2}listen: .*637.*\n/, '')
      expect(resolve(content).resp).toEqual({ host: '127.0.0.1', port: 6378 + at })
      expect(resolve(content, ['--listen', ':1']).resp.port).toBe(1)
      expect(resolve(content.replace(/127\.0\.0\.1:700/g, '[::1]:700')).resp.port).toBe(6378 + at)
    }
    const apart = 'atlas: {raft: {node_id: b, peers: [{id: a, address: "10.0.0.1:7000"}]}}'
    expect(resolve(apart).resp.port).toBe(6379)
  })

  it('all nodes can share one config file with a cluster section, and each node gets its own directories and ports', () => {
    const content = sample('raft.yaml')
    expect(resolve(content, ['--raft-node-id', 'node1'])).toMatchObject({
      dataDirectory: join('data', 'node1'),
      raftDirectory: join('wal', 'node1'),
      resp: { port: 6379 },
      http: { port: 8080 },
      raft: { host: 'localhost', port: 8081 },
      peers: [{ id: 'node2' }, { id: 'node3' }],
      electionTimeoutMs: 150,
      heartbeatIntervalMs: 50,
      snapshot: { everyEntries: 1_000, everyMs: Number.POSITIVE_INFINITY, trailingEntries: undefined },
    })
    expect(resolve(content, [], { ATLAS_RAFT_NODE_ID: 'node3', ATLAS_DATA_DIR: 'here' })).toMatchObject({
      dataDirectory: 'here',
      raftDirectory: join('wal', 'node3'),
      resp: { port: 6381 },
      http: { port: 8280 },
      raft: { port: 8083 },
    })
    expect(() => resolve(content)).toThrow('lists node1, node2, node3: specify which of them this node is')
    expect(() => resolve(content, ['--raft-node-id=nod2'])).toThrow("doesn't list: did you mean node2?")
  })

  it('a cluster-wide config file that sets node_id uses its directory paths unchanged, without per-node subdirectories', () => {
    const content = sample('raft.yaml').replace('raft:\n', 'raft:\n  node_id: node2\n')
    expect(resolve(content)).toMatchObject({ dataDirectory: './data', http: { port: 8080 }, resp: { port: 6380 } })
  })

  it('the environment overrides the config file, and a flag overrides both', () => {
    const content = 'atlas: {listen: ":1", http: ":2"}\nobservability: {log_level: debug}'
    const environment = { ATLAS_LISTEN: ':3', ATLAS_HTTP: ':4' }
    expect(resolve(content, ['--listen', ':5'], environment)).toMatchObject({
      resp: { port: 5 },
      http: { port: 4 },
      logLevel: 'debug',
    })
    const file = parseConfigFile(Buffer.from(content), 'f.yaml')
    const { text } = resolveAtlasOptions(['--print-config', '--listen=:5'], { ATLAS_HTTP: ':4' }, file) as {
      text: string
    }
    expect(text).toMatch(/^listen +:5 +--listen$/m)
    expect(text).toMatch(/^http +:4 +ATLAS_HTTP$/m)
    expect(text).toMatch(/^log-level +debug +observability\.log_level \(f\.yaml:2:28\)$/m)
  })

  it('if a config file sets the snapshot threshold or interval under several equivalent keys, the lowest value applies', () => {
    const content = 'atlas: {snapshot_interval_cmds: 500, raft: {snapshot_threshold: 9000, snapshot_interval: 5m}}'
    expect(resolve(content).snapshot).toMatchObject({ everyEntries: 500, everyMs: 300_000 })
    expect(resolve(content.replace('500', '90000')).snapshot.everyEntries).toBe(9_000)
    expect(resolve(`${content}\nraft: {snapshot_interval: 1m}`).snapshot.everyMs).toBe(60_000)
  })

  it('both config file formats accept passwords, certificates and the Raft secret, and --print-config hides the secrets', () => {
    const security = 'security: {requirepass: geheim, tls_cert: c, tls_key: k, tls_ca: a, raft_secret: "geheim  2"}'
    for (const shape of ['atlas: {data_dir: d}', 'storage: {data_dir: d}']) {
      const content = `${shape}\n${security}`
      expect(resolve(content)).toMatchObject({
        dataDirectory: 'd',
        passwords: { password: 'geheim' },
        tls: { files: { cert: 'c', key: 'k', ca: 'a' } },
        raftSecret: 'geheim  2',
      })
      const file = parseConfigFile(Buffer.from(content), 'f.yaml', true)
      expect(JSON.stringify(resolveAtlasOptions(['--print-config'], {}, file))).not.toContain('geheim')
      expect(file.warnings).toEqual([
        expect.stringMatching(/^everybody .* security\.requirepass .*: chmod 600 f\.yaml/),
      ])
    }
  })

  it('config keys that have no effect produce warnings', () => {
    const content = 'api: {grpc_port: 8090}\nstorage: {sync_writes: no}\natlas: {aof_fsync: everysec}'
    expect(resolve(content).warnings).toEqual([
      'api.grpc_port (f.yaml:1:18): there is no gRPC: clients use RESP or HTTP',
      'storage.sync_writes (f.yaml:2:24), atlas.aof_fsync (f.yaml:3:20): every write is on disk before it is acknowledged, regardless of this setting',
    ])
    expect(resolve('storage: {sync_writes: true}\natlas: {aof_fsync: every}').warnings).toEqual([])
  })
})

/** Ways in which editors, shells and people save a file again. */
const SAVED_AGAIN: readonly (readonly [how: string, save: (text: string) => string])[] = [
  ['with a byte order mark', (text) => `\uFEFF${text}`],
  ['with CRLF line endings', (text) => text.replaceAll('\n', '\r\n')],
  ['with CR line endings', (text) => text.replaceAll('\n', '\r')],
  ['with trailing spaces and tabs', (text) => text.replaceAll('\n', '  \t\n')],
  ['without quotes', (text) => text.replaceAll('"', '')],
  ['with quotes around numbers', (text) => text.replace(/: (\d+)$/gm, ": '$1'")],
  ['with an accent in a comment', (text) => `# f\xFCr alle\n${text}`],
  ['with yes and no', (text) => text.replace(/: true\b/g, ': Yes').replace(/: false\b/g, ': no')],
  ['with on and off', (text) => text.replace(/: true\b/g, ': on').replace(/: false\b/g, ': OFF')],
  ['with grouped digits', (text) => text.replace(/10000\b/g, '10_000')],
  ['with spaces in durations', (text) => text.replace(/"(\d+)(ms|m)"/g, '"$1 $2"')],
  ['with spelled-out units', (text) => text.replace(/"(\d+)m"/g, '$1min').replace(/"(\d+)ms"/g, '$1 milliseconds')],
  ['with hyphenated keys', (text) => text.replace(/\b([a-z]+)_([a-z]+)(?=:)/g, '$1-$2')],
  ['with YAML document markers', (text) => `---\n${text}...\n`],
  ['with capitalized values', (text) => text.replace('"info"', 'INFO').replace('"every"', 'Every')],
]

describe('sample config files in other encodings and styles', () => {
  it.each(SAVED_AGAIN)('each sample config file parses to the same settings when saved %s', (_, save) => {
    for (const name of readdirSync(CONFIGS)) {
      const args = name === 'raft.yaml' ? ['--raft-node-id=node2'] : []
      expect(meaning(save(sample(name)), args), name).toEqual(meaning(sample(name), args))
    }
  })

  it.each(OTHER_ENCODINGS)('a config file in %s is refused with how to save it', (_, save) => {
    const { problems } = parseConfigFile(save(sample('default.yaml')), 'f.yaml')
    expect(problems).toEqual([expect.stringContaining('f.yaml is not UTF-8 text')])
    expect(problems[0]).toMatch(HOW_TO_SAVE)
  })
})

describe('equivalent config notations', () => {
  it('a config file accepts sizes in all common notations', () => {
    for (const size of ['512mb', '512 MB', '"512MiB"', '536870912', '536_870_912', '0.5gb']) {
      expect(resolve(`atlas: {maxmemory: ${size}}`).maxMemoryBytes).toBe(512 * 1024 ** 2)
    }
    expect(() => resolve('atlas: {maxmemory: 512 megabytes}')).toThrow('a size like 512kb, 100mb or 2gb is needed')
  })

  it('a config file can be JSON', () => {
    const json =
      '{\n\t"atlas": {"data_dir": "d", "raft": {"node_id": "a", "peers": [{"id": "b", "address": "h:1"}]}}\n}'
    expect(resolve(json)).toMatchObject({ dataDirectory: 'd', nodeId: 'a', peers: [{ id: 'b', address: 'h:1' }] })
  })

  it('a config file can use YAML anchors', () => {
    expect(
      resolve(
        'raft: {heartbeat_interval: &beat 20ms, election_timeout: 1s}\natlas: {raft: {heartbeat_timeout: *beat}}',
      ),
    ).toMatchObject({
      heartbeatIntervalMs: 20,
    })
  })

  it('a config file can use YAML merge keys, and the merged keys are validated', () => {
    const merged = 'atlas: &all {data_dir: d, listen: ":1"}\nstorage: {<<: *all}'
    expect(() => resolve(merged)).toThrow(
      'f.yaml:1:27: there is no setting "storage.listen": did you mean atlas.listen?',
    )
    expect(resolve('raft: &r {node_id: a, election_timeout: 2s}\natlas: {raft: {<<: *r}}')).toMatchObject({
      nodeId: 'a',
      electionTimeoutMs: 2_000,
    })
  })
})

describe('invalid config files', () => {
  it.each<[string | Uint8Array, string]>([
    ['', 'f.yaml is empty: write settings into it, or drop --config'],
    ['\n  \n', 'f.yaml is empty'],
    ['atlas:\n\tdata_dir: d', 'f.yaml:2:1: a tab indents this line, but YAML takes spaces only'],
    ['atlas:\n  listen: ":1"\n  listen: ":1"', 'f.yaml:3:3: listen appears twice, first on line 2: keep one'],
    ['atlas: {data_dir: a}\n---\natlas: {data_dir: b}', 'f.yaml:3:1: a second document begins here, after ---'],
    ['atlas:\n  data_dri: d', 'f.yaml:2:3: there is no setting "atlas.data_dri": did you mean atlas.data_dir?'],
    ['atlas:\n  node_id: d', 'there is no setting "atlas.node_id": did you mean atlas.raft.node_id?'],
    ['atals:\n  data_dir: d', 'there is no setting "atals": did you mean atlas?'],
    ['listen: ":1"', 'there is no setting "listen": did you mean atlas.listen?'],
    ['atlas:\n  listen: 6379', 'atlas.listen (f.yaml:2:11) is "6379", but HOST:PORT is needed'],
    ['atlas:\n  listen:', 'atlas.listen (f.yaml:2:10) has no value: write one, or remove the line'],
    ['atlas:\n  listen: ""', 'atlas.listen (f.yaml:2:11) is empty'],
    ['atlas:\n  listen: [":1"]', 'atlas.listen (f.yaml:2:11) must be a single value'],
    ['atlas: d', 'f.yaml:1:1: atlas is a section: indent its settings below it, such as data_dir'],
    ['- atlas', 'f.yaml:1:1: settings are needed'],
    ['raft: {enabled: maybe}', 'raft.enabled (f.yaml:1:17) is "maybe", but that is neither true nor false'],
    ['raft: {election_timeout: 500}', 'is "500", but a duration like 500ms, 2s or 5m is needed'],
    ['raft: {snapshot_threshold: "10,000"}', 'is "10,000", but a whole number like 10000 is needed'],
    ['raft: {snapshot_threshold: 0}', 'is 0, but there must be at least one entry between two snapshots'],
    [
      'atlas: {data_dir: "C:\\new"}',
      'atlas.data_dir (f.yaml:1:19) contains a line break, tab or other control character',
    ],
    [
      'atlas: {data_dir: "C:\\data"}',
      'f.yaml:1:22: a \\ in double quotes starts an escape sequence: use single quotes',
    ],
    ['atlas:\n  data_dir: “d”', 'atlas.data_dir (f.yaml:2:13) begins with a typographic quote'],
    [
      'atlas:\n  listen:\u00a0":1"\n  http: ":2"',
      'f.yaml:2:10: this looks like a space but is another character, U+00A0',
    ],
    ['atlas:\n\u00a0 data_dir: d', 'f.yaml:2:1: this looks like a space'],
    ['```yaml\natlas: {}\n```', 'f.yaml:1:1: this line is Markdown: remove it'],
    [Buffer.from('atlas: {data_dir: f\xFCr}', 'latin1'), 'f.yaml is not UTF-8 text'],
    ['atlas: {data_dir: f\uFFFDr}', 'atlas.data_dir (f.yaml:1:19) contains a character that was lost'],
    [Buffer.from('fffe0000610000000000', 'hex'), 'f.yaml is not UTF-8 text'],
    [Buffer.from('atlas\n: x\0\0\0'), 'f.yaml is not UTF-8 text'],
    ['atlas: {data_dir: *d}', 'f.yaml:1:19: there is no &d above this *d'],
    ['atlas: &a {raft: *a}', 'there is no &a above this *a'],
    ['raft: {peers: node-2}', 'raft.peers (f.yaml:1:15) holds "node-2", but ID:HOST:PORT is needed'],
    ['raft: {peers: {a: b}}', 'must be a list of lines like - { id: "node-2", address: "127.0.0.1:7001" }'],
    ['raft: {peers: [{id: b}]}', 'item 1 of raft.peers (f.yaml:1:16) needs both'],
    [
      'raft: {peers: [{id: b, addr: "h:1"}]}',
      'f.yaml:1:24: item 1 of raft.peers has "addr", but only id and address are allowed',
    ],
    ['raft: {peers: [{id: b, address: h}]}', 'the address of item 1 of raft.peers (f.yaml:1:16) is "h", but HOST:PORT'],
    [
      'atlas: {http: ":1"}\ngateway: {listen: ":2"}',
      'atlas.http (f.yaml:1:15) and gateway.listen (f.yaml:2:19) mean the same, but differ',
    ],
    [
      'atlas: {aof_fsync: never}',
      'atlas.aof_fsync (f.yaml:1:20) is "never", but it must be one of every, everysec, no',
    ],
  ])('the config file %j is rejected with a specific error', (content, message) => {
    expect(() => resolve(content)).toThrow(message)
  })

  it('a config file that is nested too deeply is rejected', { tags: 'slow' }, () => {
    expect(() => resolve(`atlas: ${'['.repeat(5_000)}`)).toThrow('is nested too deeply')
  })

  it('all problems in a config file are reported together', () => {
    const content = 'atlas:\n  lisen: ":1"\n  http: 8080\nraft:\n  enabled: maybe'
    expect(() => resolve(content)).toThrow(
      /^f\.yaml:2:3: .*listen\?\nraft\.enabled .*\natlas\.http \(f\.yaml:3:9\) is "8080"/,
    )
  })
})

describe('the configs folder', () => {
  const commands = readdirSync(CONFIGS).flatMap((name) => {
    return [...sample(name).matchAll(/bin\/helios-atlasd (--config configs\/(\S+\.yaml).*)/g)]
  })

  it('every sample config file has an example command line that uses it', () => {
    expect(new Set(commands.map(([, , name]) => name))).toEqual(new Set(readdirSync(CONFIGS)))
  })

  it.each(commands.map(([, flags = '', name = '']) => [flags, name] as const))(
    'the sample command line %s passes --check-config',
    async (flags, name) => {
      const file = parseConfigFile(readFileSync(new URL(name, CONFIGS)), name)
      const options = resolveAtlasOptions([...flags.split(' '), '--check-config'], {}, file) as AtlasOptions
      expect(await checkConfig(options)).toBe('The settings are valid.\n')
    },
  )
})
