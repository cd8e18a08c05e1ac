// The settings of helios-atlasd: both flag styles, environment variables, defaults and invalid values.
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { resolveAtlasOptions } from '../../src/config/options.js'
import { UsageError } from '../../src/config/usage-error.js'
import { parseDuration } from '../../src/config/values.js'

const resolve = (line: string, environment: Record<string, string> = {}) => {
  const options = resolveAtlasOptions(line === '' ? [] : line.split(' '), environment)
  if (typeof options === 'string' || 'text' in options) throw new Error(JSON.stringify(options))
  return options
}

describe('resolveAtlasOptions', () => {
  // Atlas KV promise: loopback by default
  it('without flags, the server defaults to a single-node cluster that listens only on the loopback interface', () => {
    const options = resolve('')
    expect(options).toMatchObject({
      nodeId: 'node-1',
      dataDirectory: './data',
      raftDirectory: join('data', 'raft'),
      resp: { host: '127.0.0.1', port: 6379 },
      raft: { host: '127.0.0.1', port: 7000 },
      http: null,
      peers: [],
      electionTimeoutMs: 500,
      heartbeatIntervalMs: 100,
      readConsistency: 'linearizable',
      followerWrites: 'forward',
      warnings: [],
    })
    expect(Object.isFrozen(options)).toBe(true)
  })

  it("flags accept one or two dashes, values with or without '=', and bare booleans", () => {
    const peers = [{ id: 'node-2', address: '127.0.0.1:7001' }]
    for (const line of [
      '-listen 127.0.0.1:1 -raft -raft-node-id n1 -raft-peers node-2:127.0.0.1:7001 -insecure',
      '--listen=127.0.0.1:1 --raft=true --raft-node-id=n1 --raft-peers=node-2:127.0.0.1:7001 --insecure=true',
      '--listen 127.0.0.1:1 -raft true --raft-node-id n1 -raft-peers=node-2:127.0.0.1:7001 --insecure true',
    ]) {
      expect(resolve(line)).toMatchObject({ resp: { port: 1 }, nodeId: 'n1', peers, insecure: true })
    }
  })

  it('--announce accepts only an address that clients can dial', () => {
    expect(resolve('').announced).toBeNull()
    expect(resolve('--announce [fd00::1]:6379').announced).toEqual({ host: 'fd00::1', port: 6379 })
    for (const address of [':6379', '0.0.0.0:6379', 'host:0', 'host']) {
      expect(() => resolve(`--announce ${address}`), address).toThrow(UsageError)
    }
  })

  it('-h and -help are aliases of --help', () => {
    for (const flag of ['-h', '--help', '-help']) expect(resolveAtlasOptions([flag], {})).toBe('help')
  })

  it('HELIOS_RAFT_PEERS is split at the first colon of each entry, and --raft-peers overrides it', () => {
    const environment = { HELIOS_RAFT_PEERS: 'node-2:[::1]:7001, node-3:host.example:7002' }
    expect(resolve('--raft-node-id n1', environment).peers).toEqual([
      { id: 'node-2', address: '[::1]:7001' },
      { id: 'node-3', address: 'host.example:7002' },
    ])
    expect(resolve('--raft-node-id n1 --raft-peers a:b:1', environment).peers).toEqual([{ id: 'a', address: 'b:1' }])
    expect(resolve('--raft=false', environment).peers).toEqual([])
  })

  it('a node leaves itself out when parsing --raft-peers, so all nodes can be given the same peer list', () => {
    const line = '--raft-node-id n1 --raft-addr 127.0.0.1:7000 --raft-peers n1:127.0.0.1:7000,n2:127.0.0.1:7001'
    expect(resolve(line).peers).toEqual([{ id: 'n2', address: '127.0.0.1:7001' }])
  })

  it('the storage engine is chosen by --store, then by ATLAS_STORE, and is left unset if neither is given', () => {
    expect(resolve('').store).toBeNull()
    expect(resolve('', { ATLAS_STORE: '' }).store).toBeNull()
    expect(resolve('', { ATLAS_STORE: 'level' }).store).toBe('level')
    expect(resolve('--store wal', { ATLAS_STORE: 'level' }).store).toBe('wal')
    expect(() => resolve('', { ATLAS_STORE: 'levle' })).toThrow(
      'ATLAS_STORE is "levle", but it must be one of wal, level: did you mean level?',
    )
  })

  it('every setting can come from the environment, and its flag takes precedence', () => {
    const environment = { ATLAS_LISTEN: ':7', ATLAS_RAFT_NODE_ID: 'n9', ATLAS_LOG_LEVEL: '', ATLAS_INSECURE: 'true' }
    expect(resolve('', environment)).toMatchObject({
      resp: { port: 7 },
      nodeId: 'n9',
      logLevel: 'info',
      insecure: true,
    })
    expect(resolve('--listen :8', environment).resp.port).toBe(8)
    const flags = ['--print-config']
    const other = { ATLAS_LISTEN: ':7' }
    expect((resolveAtlasOptions(flags, other) as { text: string }).text).toMatch(/^listen +:7 +ATLAS_LISTEN$/m)
    expect(() => resolve('', { ATLAS_INSECURE: 'yess' })).toThrow('ATLAS_INSECURE="yess" is neither true nor false')
    for (const yes of ['yes', 'on', 'True', '1']) expect(resolve('', { ATLAS_INSECURE: yes }).insecure).toBe(true)
    for (const no of ['no', 'Off', 'FALSE', '0']) {
      expect(resolve(`--raft ${no} --raft-node-id a`).clusterSettings).toEqual([])
    }
  })

  it('peers are read from ATLAS_RAFT_PEERS, which takes precedence over HELIOS_RAFT_PEERS', () => {
    const environment = { ATLAS_RAFT_PEERS: 'b:h:1', HELIOS_RAFT_PEERS: 'c:h:1' }
    expect(resolve('--raft-node-id a', environment).peers).toEqual([{ id: 'b', address: 'h:1' }])
    expect(() => resolve('--raft-node-id a --raft-join h:1', environment)).toThrow(/^ATLAS_RAFT_PEERS creates/)
  })

  it('the parsed server options list which cluster-related flags and environment variables the user set, and list none with --raft=false', () => {
    expect(resolve('--listen :1 --http :2').clusterSettings).toEqual([])
    const environment = { ATLAS_RAFT_ADDR: '127.0.0.1:7001', ATLAS_RAFT_PEERS: '', HELIOS_RAFT_PEERS: '' }
    expect(resolve('--raft-node-id n1', environment).clusterSettings).toEqual([
      '--raft-node-id',
      'ATLAS_RAFT_ADDR',
      'ATLAS_RAFT_PEERS',
      'HELIOS_RAFT_PEERS',
    ])
    expect(resolve('--raft=false', environment).clusterSettings).toEqual([])
    expect(resolve('', { ...environment, ATLAS_RAFT: 'false' }).clusterSettings).toEqual([])
  })

  it('unknown ATLAS_ environment variables that look like settings produce warnings', () => {
    const environment = { ATLAS_LISTN: 'x', ATLAS_PASSWORD: 'x', ATLAS_PORT_6379_TCP: 'x', ATLAS_HTTP: 'off' }
    expect(resolve('', environment).warnings).toEqual([
      '"ATLAS_LISTN" in the environment sets nothing: did you mean ATLAS_LISTEN?',
      expect.stringMatching(/^"ATLAS_PASSWORD" in the environment sets nothing/),
    ])
  })

  it('all invalid server settings are reported in one error, which names the flag or environment variable that set each value', () => {
    const environment = { ATLAS_HTTP: '8080', ATLAS_LOG_LEVEL: 'loud' }
    expect(() => resolve('--listen 6379', environment)).toThrow(
      /^--listen is "6379", but .*\nATLAS_HTTP is "8080", but .*\nATLAS_LOG_LEVEL is "loud", but .*$/,
    )
  })

  it('--print-config prints each setting with its source, and only if all are valid', () => {
    const environment = { ATLAS_STORE: 'level', HELIOS_RAFT_PEERS: 'n2:h:1' }
    const flags = ['--print-config', '--raft-node-id=n1', '--data-dir', 'd']
    const answer = resolveAtlasOptions(flags, environment) as { text: string }
    const rows = answer.text.trimEnd().split('\n')
    expect(rows.map((row) => row.trim().split(/ {2,}/))).toEqual(
      expect.arrayContaining([
        ['data-dir', 'd', '--data-dir'],
        ['raft-data-dir', join('d', 'raft'), 'default'],
        ['store', 'level', 'ATLAS_STORE'],
        ['raft-peers', 'n2:h:1', 'HELIOS_RAFT_PEERS'],
        ['raft-join', 'default'],
        ['http', 'off', 'default'],
      ]),
    )
    expect(answer.text).not.toMatch(/^(help|version|print-config)/m)
    expect((resolveAtlasOptions(['--print-config'], {}) as { text: string }).text).toMatch(
      /^store +wal, or the store of the existing log +default$/m,
    )
    expect(() => resolveAtlasOptions(['--print-config', '--store=x'], {})).toThrow(UsageError)
  })

  it('passwords come from flags, files or the environment, and --print-config hides them', () => {
    const none = { password: null, passwordFile: null, usersFile: null }
    expect(resolve('').passwords).toEqual(none)
    expect(resolve('', { ATLAS_REQUIREPASS: 'geheim' })).toMatchObject({
      passwords: { password: 'geheim' },
      warnings: [],
    })
    const files = { ATLAS_REQUIREPASS_FILE: 'p', ATLAS_USERS_FILE: 'u' }
    expect(resolve('', files).passwords).toEqual({ ...none, passwordFile: 'p', usersFile: 'u' })
    expect(resolve('--requirepass-file p', { ATLAS_REQUIREPASS: '' }).passwords.passwordFile).toBe('p')
    const { passwords, warnings } = resolve('--requirepass geheim --listen :1')
    expect(passwords.password).toBe('geheim')
    expect(warnings).toEqual([
      '--requirepass is visible in the process list, where everybody on this machine can read it: use --requirepass-file or ATLAS_REQUIREPASS',
      '--listen :1 is open to all interfaces without encryption: passwords can be read in transit',
    ])
    for (const [flags, environment] of [
      [['--requirepass=geheim'], {}],
      [[], { ATLAS_REQUIREPASS: 'geheim' }],
    ] as const) {
      const { text } = resolveAtlasOptions(['--print-config', ...flags], environment) as { text: string }
      expect(text).toMatch(/^requirepass +\(hidden\) +(--requirepass|ATLAS_REQUIREPASS)$/m)
      expect(text).not.toContain('geheim')
    }
  })

  it.each<[string[], Record<string, string>, string]>([
    [[], { ATLAS_REQUIREPASS: '' }, 'ATLAS_REQUIREPASS is set but empty'],
    [['--requirepass', 'mein', 'geheim'], {}, 'unexpected argument after --requirepass: put a value with spaces in'],
    [['--requirepass', '-geheim'], {}, '--requirepass needs a value'],
    [['--requirepass', 'geheim '], {}, 'the password of --requirepass begins or ends with a space'],
    [['--requirepass', 'geheim\n2'], {}, 'holds a control character'],
    [['--requirepass=geheim'], { ATLAS_REQUIREPASS_FILE: 'p' }, 'are both given: drop one of the two'],
  ])(
    'the invalid password in flags %j and environment %j is rejected without being shown',
    (flags, environment, says) => {
      let message = ''
      try {
        resolveAtlasOptions(flags, environment)
      } catch (error) {
        message = String(error)
      }
      expect(message).toContain(says)
      expect(message).not.toContain('geheim')
    },
  )

  // Atlas KV promise: loopback by default
  it('listening on a non-loopback address produces a warning', () => {
    expect(resolve('-listen :6379 --protected-mode=false').warnings).toEqual([
      '--listen :6379 is open to all interfaces without password or encryption',
    ])
    expect(resolve('--http 10.0.0.1:80 --protected-mode=false').warnings[0]).toContain('open to the network')
  })

  it('in protected mode, only the metrics port is reported as open, and the others as closed to the network', () => {
    expect(resolve('--listen :6379 --http 10.0.0.1:80 --metrics :9090 --insecure').warnings).toEqual([
      expect.stringMatching(/^--listen :6379 is in protected mode, .* add --requirepass-file FILE$/),
      expect.stringMatching(/^--http 10.0.0.1:80 is in protected mode/),
      '--metrics :9090 is open to all interfaces without password or encryption',
    ])
  })

  // Atlas KV promise: loopback by default
  it.each([
    ['--lisen :1', 'unknown flag --lisen: did you mean --listen?'],
    ['--store wall', '--store is "wall", but it must be one of wal, level: did you mean wal?'],
    ['--store sqlite3', '--store is "sqlite3", but it must be one of wal, level'],
    ['--frobnicate', 'unknown flag --frobnicate: see --help for the flags'],
    ['--listen', '--listen needs a value: --listen HOST:PORT'],
    ['--listen --raft', '--listen needs a value: --listen HOST:PORT'],
    ['--listen= --raft', '--listen needs a value: --listen HOST:PORT'],
    ['--raft=maybe', '--raft="maybe" is neither true nor false'],
    ['--listen :1 -listen :2', '--listen is given twice: keep one of them'],
    ['start', 'unexpected argument "start": every setting is a flag (see --help)'],
    ['--listen 6379', '--listen is "6379", but HOST:PORT is needed, e.g. 127.0.0.1:6379 or [::1]:6379'],
    ['--listen :65536', /but HOST:PORT is needed/],
    ['--election-timeout 5', /but a duration like 500ms/],
    ['--election-timeout 0ms', /but a duration like 500ms/],
    ['--election-timeout 299ms', '--election-timeout 299ms is less than three times --heartbeat-interval 100ms'],
    ['--read-consistency eventual', '"eventual", but it must be one of linearizable, lease, local'],
    ['--follower-writes maybe', 'must be one of forward, reject, moved'],
    ['--maxmemory plenty', '--maxmemory is "plenty", but a size like 512kb, 100mb or 2gb is needed'],
    ['--maxmemory 99999999gb', 'but a size like 512kb'],
    ['--max-value 8mb', "--max-value is 8mb, but it must be from 64kb to 7mb: larger values don't fit the log"],
    ['--max-value 1', '--max-value is 1, but it must be from 64kb'],
    ['--log-level loud', 'must be one of debug, info, warn, error'],
    ['--raft-node-id a/b', 'but an id of 1 to 64 letters'],
    ['--raft-peers n2:127.0.0.1:1', '--raft-peers names other nodes, so this one needs a name of its own'],
    ['--raft-node-id n1 --raft-peers n2', '--raft-peers holds "n2", but ID:HOST:PORT is needed'],
    ['--raft-node-id n1 --raft-peers n2:host', 'the address of n2 in --raft-peers is "host"'],
    ['--raft-node-id n1 --raft-peers n2::7001', 'gives n2 no host'],
    ['--raft-node-id n1 --raft-peers n2:h:0', 'gives n2 port 0'],
    ['--raft-node-id n1 --raft-peers n2:h:1,n2:h:2', 'lists n2 twice'],
    ['--raft-node-id n1 --raft-peers n1:h:1', 'lists this node, n1, at h:1, but --raft-addr says 127.0.0.1:7000'],
    ['--raft-node-id n1 --raft-peers n2:127.0.0.1:7000', "which is this node's own --raft-addr"],
    ['--raft=false --raft-peers n2:h:1', '--raft=false runs a single node, but --raft-peers names others'],
    ['--raft-join 127.0.0.1:8080', '--raft-join needs a name for this node'],
    ['--raft-node-id n4 --raft-join 8080', '--raft-join is "8080", but HOST:PORT is needed'],
    ['--raft-node-id n4 --raft-join :8080', 'but the address of another node is needed'],
    [
      '--raft-node-id n4 --raft-join h:1 --raft-peers n2:h:2',
      '--raft-peers creates a cluster and --raft-join joins an existing one',
    ],
    ['--raft=false --raft-node-id n4 --raft-join h:1', '--raft=false runs a single node, but --raft-join'],
    ['--raft-node-id n4 --raft-join h:1 --raft-addr 0.0.0.0:7000 --insecure', "0.0.0.0:7000 can't be dialled"],
    ['--raft-addr 0.0.0.0:7000', 'is open to the network without encryption'],
  ])('the server rejects the command line %j with a UsageError that explains the problem', (line, message) => {
    expect(() => resolve(line)).toThrow(UsageError)
    expect(() => resolve(line)).toThrow(message)
  })

  it('--raft-join accepts one or more addresses, with or without a scheme', () => {
    expect(resolve('--raft-node-id n4 --raft-join http://h:8080,redis://[::1]:6379,i:1').join).toEqual([
      { host: 'h', port: 8080 },
      { host: '::1', port: 6379 },
      { host: 'i', port: 1 },
    ])
  })

  it('sizes accept the units of redis.conf', () => {
    expect(resolve('')).toMatchObject({ maxMemoryBytes: null, maxValueBytes: 7 * 2 ** 20 })
    expect(resolve('--maxmemory auto --max-value 7mb')).toMatchObject({
      maxMemoryBytes: null,
      maxValueBytes: 7 * 2 ** 20,
    })
    for (const [text, bytes] of Object.entries({
      0: 0,
      100: 100,
      '2k': 2000,
      '2KB': 2048,
      '3m': 3e6,
      '1GiB': 2 ** 30,
    })) {
      expect(resolve(`--maxmemory ${text}`).maxMemoryBytes).toBe(bytes)
    }
    expect(resolve('', { ATLAS_MAXMEMORY: '1mb' }).maxMemoryBytes).toBe(2 ** 20)
  })

  it('an election timeout of exactly three heartbeat intervals is accepted', () => {
    expect(resolve('--election-timeout 300ms').electionTimeoutMs).toBe(300)
  })

  it('--raft-listen can differ from the advertised --raft-addr, and the check for an exposed unencrypted port uses the listen address', () => {
    const line = '--raft-addr 10.0.0.1:7000 --raft-listen'
    const { raft, raftListen } = resolve(`${line} :7001 --raft-secret-file secret`)
    expect([raft, raftListen]).toEqual([
      { host: '10.0.0.1', port: 7000 },
      { host: '', port: 7001 },
    ])
    expect(resolve(`${line} 127.0.0.1:7001`).raftListen).toEqual({ host: '127.0.0.1', port: 7001 })
    expect(() => resolve(`${line} :7001`)).toThrow('--raft-listen :7001 is open to the network without encryption')
    expect(resolve(`${line} :7001 --insecure`).warnings[0]).toContain('--raft-listen :7001 is open to all interfaces')
  })

  it('--insecure allows an unencrypted Raft port on all interfaces, with a warning', () => {
    expect(resolve('--raft-addr 0.0.0.0:7000 --insecure').warnings[0]).toContain('--raft-addr 0.0.0.0:7000')
  })
})

describe('parseDuration', () => {
  it.each([
    ['500ms', 500],
    ['1.5s', 1_500],
    ['5m', 300_000],
    ['1h30m', 5_400_000],
    ['2d', 172_800_000],
  ])('parseDuration parses %s as %i ms', (text, ms) => expect(parseDuration(text)).toBe(ms))

  it.each(['', '5', 'm', '-1s', '1 s', '1s ', '1y', '1e3ms', '99999999999999999d'])(
    'parseDuration returns null for %j',
    (text) => expect(parseDuration(text)).toBeNull(),
  )
})
