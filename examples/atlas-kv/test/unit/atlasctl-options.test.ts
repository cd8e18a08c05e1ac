// atlasctl's command line: parsing of arguments and flags, and the errors for invalid ones.
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { atlasctlHelp, resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import { UsageError } from '../../src/config/usage-error.js'

describe('resolveAtlasctlOptions', () => {
  it('backup and restore accept the file and flags in any order', () => {
    const backup = { command: 'backup', file: 'f', node: { host: 'h', port: 1 }, force: true }
    expect(resolveAtlasctlOptions(['backup', 'f', '--addr', 'h:1', '--force'])).toEqual(backup)
    expect(resolveAtlasctlOptions(['backup', '--force', '-addr=h:1', 'f'])).toEqual(backup)
    expect(resolveAtlasctlOptions(['backup', 'f'])).toMatchObject({
      node: { host: '127.0.0.1', port: 8080 },
      force: false,
    })
    expect(resolveAtlasctlOptions(['restore', 'f', '--data-dir', 'd', '--node-id=n', '--raft-addr', ':7'])).toEqual({
      command: 'restore',
      file: 'f',
      dataDirectory: 'd',
      raftDirectory: join('d', 'raft'),
      store: null,
      nodeId: 'n',
      raft: '0.0.0.0:7',
    })
  })

  it('atlasctl parses the arguments of its status, doctor, members, transfer-leader and snapshot commands', () => {
    const node = { host: '127.0.0.1', port: 8080 }
    const status = { command: 'status', node, output: 'table', watch: false }
    const resp = { ...node, port: 6379 }
    const cases: readonly (readonly [string, object])[] = [
      ['status', { ...status, resp }],
      ['status --watch --addr h:1 -o json', { ...status, node: { host: 'h', port: 1 }, output: 'json', watch: true }],
      ['-o=simple status', { ...status, resp, output: 'simple' }],
      ['doctor -o json', { command: 'doctor', node, output: 'json' }],
      [
        'doctor --addr 127.0.0.1:8080,[::1]:8084',
        { command: 'doctor', node, others: [{ host: '::1', port: 8084 }], output: 'table' },
      ],
      ['members list', { command: 'members list', node, output: 'table' }],
      ['members add n4 h:2', { command: 'members add', node, id: 'n4', address: 'h:2', suffrage: 'voter' }],
      ['members --learner add n4 h:2', { command: 'members add', node, id: 'n4', address: 'h:2', suffrage: 'learner' }],
      ['members remove n4', { command: 'members remove', node, id: 'n4', force: false }],
      ['members remove n4 --force', { command: 'members remove', node, id: 'n4', force: true }],
      ['members update n4 h:2', { command: 'members update', node, id: 'n4', address: 'h:2' }],
      ['members promote n4', { command: 'members promote', node, id: 'n4' }],
      ['members demote n4', { command: 'members demote', node, id: 'n4' }],
      ['transfer-leader', { command: 'transfer-leader', node, id: null }],
      ['transfer-leader n2', { command: 'transfer-leader', node, id: 'n2' }],
      ['snapshot', { command: 'snapshot', node }],
    ]
    for (const [line, expected] of cases) expect(resolveAtlasctlOptions(line.split(' ')), line).toEqual(expected)
  })

  it('atlasctl parses its get, put, del and bench commands, and arguments after -- may start with a dash', () => {
    const node = { host: '127.0.0.1', port: 8080 }
    const put = { command: 'put', node, key: 'k', ttl: null }
    const bench = { command: 'bench', node: { host: '127.0.0.1', port: 6379 }, output: 'table' }
    const cases: readonly (readonly [string, object])[] = [
      ['get k', { command: 'get', node, key: 'k' }],
      ['del -- -k', { command: 'del', node, key: '-k' }],
      ['put k -', { ...put, value: '-' }],
      ['put k --ttl 5m v', { ...put, value: 'v', ttl: '5m' }],
      ['put --ttl=5m -- k --ttl', { ...put, value: '--ttl', ttl: '5m' }],
      ['bench', { ...bench, clients: 16, durationMs: 5000, valueBytes: 100 }],
      ['bench --clients 2 --seconds 1 --size 9', { ...bench, clients: 2, durationMs: 1000, valueBytes: 9 }],
    ]
    for (const [line, expected] of cases) expect(resolveAtlasctlOptions(line.split(' ')), line).toEqual(expected)
  })

  it("atlasctl's backup and drill (trial restore) commands accept a file name, and backup accepts - for standard output", () => {
    const node = { host: '127.0.0.1', port: 8080 }
    const cases: readonly (readonly [string, object])[] = [
      ['backup -', { command: 'backup', file: null, node, force: false }],
      ['backup verify', { command: 'backup', file: 'verify', node, force: false }],
      ['backup verify f', { command: 'backup verify', file: 'f' }],
      ['drill', { command: 'drill', file: null, node }],
      ['drill f', { command: 'drill', file: 'f', node }],
    ]
    for (const [line, expected] of cases) expect(resolveAtlasctlOptions(line.split(' ')), line).toEqual(expected)
  })

  it("atlasctl parses the surviving node's data directory, id and address from the arguments of the recover command", () => {
    const line = 'recover --data-dir d --members n1=10.0.0.1:7000'
    const recover = {
      command: 'recover',
      dataDirectory: 'd',
      raftDirectory: join('d', 'raft'),
      nodeId: 'n1',
      raft: '10.0.0.1:7000',
    }
    expect(resolveAtlasctlOptions(line.split(' '))).toEqual({ ...recover, dryRun: false })
    expect(resolveAtlasctlOptions([...line.split(' '), '--dry-run', '--raft-data-dir=r'])).toEqual({
      ...recover,
      raftDirectory: 'r',
      dryRun: true,
    })
  })

  it.each([
    ['recover --members n1=h:1', /recover needs --data-dir DIR, that of the survivor/],
    ['recover --data-dir d', /recover needs --members ID=HOST:PORT, the survivor/],
    ['recover --data-dir d --members n1', /--members "n1" is not ID=HOST:PORT, such as node-1=10.0.0.1:7000/],
    ['recover --data-dir d --members n1=h:1,n2=h:2', /names several: one survivor continues/],
    ['recover --data-dir d --members n1=:7000', /has no host/],
    ['recover --data-dir d --members n1=h:0x', /--members/],
    ['recover --data-dir d --members n/1=h:1', /--members/],
    ['recover d --members n1=h:1', /unexpected argument "d"/],
    ['recover --data-dir d --members n1=h:1 --addr h:1', /unknown flag --addr/],
  ])("the invalid command line '%s' throws a UsageError", (line, message) => {
    const refused = () => resolveAtlasctlOptions(line.split(' '))
    expect(refused).toThrow(UsageError)
    expect(refused).toThrow(message)
  })

  it("atlasctl parses the directory argument of 'log verify' and 'log dump', and the index range of 'log dump'", () => {
    const of = (line: string) => resolveAtlasctlOptions(line.split(' '))
    expect(of('log verify d')).toEqual({ command: 'log verify', directory: 'd' })
    expect(of('log dump d')).toEqual({ command: 'log dump', directory: 'd', from: null, to: null, values: false })
    expect(of('log dump --from 3 d --to=3 --values')).toEqual({
      command: 'log dump',
      directory: 'd',
      from: 3,
      to: 3,
      values: true,
    })
    expect(resolveAtlasctlOptions(['restore', 'f', '--data-dir', 'd'], { ATLAS_STORE: 'level' })).toMatchObject({
      store: 'level',
    })
  })

  it.each([
    ['log', /^log needs an action: atlasctl log verify DIR, or atlasctl log dump DIR/],
    ['log print d', /^unknown action "print"/],
    ['log verify', /^log verify needs the data directory of a node/],
    ['log dump d e', /^unexpected argument "e"/],
    ['log verify d --from 3', /^--from belongs to log dump/],
    ['log dump d --from 0', /^--from is "0", but the index of an entry is needed, 1 or more/],
    ['log dump d --to 1e3', /^--to is "1e3"/],
    ['log dump d --from 4 --to 3', /^--from 4 is greater than --to 3/],
  ])("atlasctl rejects the invalid command line '%s' with a UsageError", (line, message) => {
    expect(() => resolveAtlasctlOptions(line.split(' '))).toThrow(UsageError)
    expect(() => resolveAtlasctlOptions(line.split(' '))).toThrow(message)
  })

  it('--help and -h work alone or after a command, and the help lists the commands and flags', () => {
    for (const argv of [['--help'], ['-h'], ['backup', '--help'], ['backup', '-h']]) {
      expect(resolveAtlasctlOptions(argv)).toBe('help')
    }
    expect(resolveAtlasctlOptions(['--version'])).toBe('version')
    for (const word of [
      'backup FILE',
      'restore FILE',
      'recover',
      '--members',
      '--dry-run',
      '--addr',
      '--force',
      '--data-dir',
      '--node-id',
      '--raft-addr',
    ]) {
      expect(atlasctlHelp()).toContain(word)
    }
  })

  it.each([
    [[], 'a command is needed, such as atlasctl status (see --help)'],
    [['backip', 'f'], 'unknown command "backip": did you mean backup?'],
    [
      ['toString', 'f'],
      'unknown command "toString": use backup, restore, drill, recover, log, status, doctor, members, transfer-leader, snapshot, get, put, del, bench',
    ],
    [['backup'], 'backup needs a file: atlasctl backup FILE'],
    [['backup', 'f', 'g'], 'unexpected argument "g": backup takes one file'],
    [['backup', 'verify', 'f', 'g'], 'unexpected argument "g": backup verify takes one file'],
    [['backup', 'verify', 'f', '--force'], '--force has no effect here: backup verify reads a file, and asks no node'],
    [['put', 'k'], 'put needs a value: atlasctl put KEY VALUE [--ttl TIME]'],
    [['get'], 'get needs a key: atlasctl get KEY'],
    [['get', 'k', 'l'], 'unexpected argument "l": atlasctl get KEY'],
    [['bench', '--clients', '0'], '--clients is "0", but a number from 1 to 1000 is needed'],
    [['status', '-o', 'yaml'], '--output is "yaml", but it must be one of table, simple, json'],
    [['members', 'remove', 'n', '-o', 'json'], '--output belongs to members list'],
    [['backup', 'f', '--data-dir', 'd'], 'unknown flag --data-dir: see --help for the flags'],
    [['backup', 'f', '--addr'], '--addr needs a value: --addr HOST:PORT'],
    [['status', 'x'], 'unexpected argument "x": atlasctl status [--watch]'],
    [['members'], 'members needs an action: list, add, update, remove, promote or demote'],
    [['members', 'drop', 'n'], 'unknown action "drop" of members: list, add, update, remove, promote or demote'],
    [['members', 'add', 'n4', 'h:1', '--force'], '--force belongs to members remove'],
    [['members', 'add', 'n4'], 'HOST:PORT is missing: atlasctl members add ID HOST:PORT [--learner]'],
    [['members', 'add', 'n4', 'h'], 'the address is "h", but HOST:PORT is needed, e.g. 127.0.0.1:6379 or [::1]:6379'],
    [['members', 'remove'], 'ID is missing: atlasctl members remove ID [--force]'],
    [['members', 'promote', 'a', 'b'], 'unexpected argument "b": atlasctl members promote ID'],
    [['members', 'remove', 'n4', '--learner'], '--learner belongs to members add'],
    [['transfer-leader', 'a', 'b'], 'unexpected argument "b": atlasctl transfer-leader [ID]'],
    [['restore', 'f'], 'restore needs --data-dir DIR: an empty directory for the new node'],
  ])('atlasctl rejects the arguments %j with a UsageError that explains the problem', (argv, message) => {
    expect(() => resolveAtlasctlOptions(argv)).toThrow(new UsageError(message))
  })
})
