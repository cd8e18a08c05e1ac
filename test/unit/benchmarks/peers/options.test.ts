// Command-line parsing of the benchmark that compares helios with other systems.
import { describe, expect, it } from 'vitest'
import { UsageError } from '../../../../benchmarks/src/base/command-line.js'
import { parsePeersOptions } from '../../../../benchmarks/src/peers/options.js'

describe('parsePeersOptions', () => {
  it('parsePeersOptions has a default for every option', () => {
    const lengths = { rounds: 5, seconds: 1.5, warmUpSeconds: 25, idleSeconds: 20 }
    expect(parsePeersOptions([])).toEqual({
      ...lengths,
      only: [],
      systems: [],
      rows: [],
      checkouts: [],
      directory: 'data/bench',
      json: 'data/bench/peers.json',
      strict: false,
    })
  })

  it('parsePeersOptions parses every option, and accepts --only both comma-separated and repeated', () => {
    const given = ['--rounds', '3', '--seconds=0.5', '--warm-up', '1', '--idle', '0', '--directory', '/d']
    const named = ['--only', 'etcd,redis', '--only', 'hashicorp-wal', '--strict', '--no-profiles']
    const part = ['--systems', 'atlas,etcd', '--rows', 'set-at-64,get-at-64', '--checkouts', '.']
    expect(parsePeersOptions([...given, ...named, ...part])).toEqual({
      rounds: 3,
      seconds: 0.5,
      warmUpSeconds: 1,
      idleSeconds: 0,
      only: ['etcd', 'redis', 'hashicorp-wal'],
      systems: ['atlas', 'etcd'],
      rows: ['set-at-64', 'get-at-64'],
      checkouts: ['.'],
      directory: '/d',
      json: '/d/peers.json',
      strict: true,
      skipsProfiles: true,
    })
  })

  it.each([
    { args: ['--rounds', '2'], says: /--rounds is '2': it must be a whole number from 3/ },
    { args: ['--seconds', ''], says: /--seconds is ''/ },
    { args: ['--only', 'consul'], says: /--only has 'consul': use .*etcd/ },
    { args: ['--only', ''], says: /--only has ''/ },
    { args: ['--rows', '64'], says: /--rows has '64': use .*propose-at-64-16KiB/ },
    { args: ['--systems', 'dragonboat'], says: /leave no two systems to compare/ },
    { args: ['--checkouts', 'docs'], says: /has no dist\/index.js/ },
    { args: ['--level', '--rows', 'get-at-64'], says: /leave out --rows/ },
    { args: ['--regions', '--level'], says: /leave out --level/ },
    { args: ['--round-trips', '80,80,80'], says: /only with --regions/ },
    { args: ['--regions', '--round-trips', '80,80'], says: /is '80,80': give three/ },
    { args: ['--round', '3'], says: /--round/ },
    { args: ['etcd'], says: /etcd/ },
  ])('parsePeersOptions rejects $args with an explanation', ({ args, says }) => {
    expect(() => parsePeersOptions(args)).toThrow(UsageError)
    expect(() => parsePeersOptions(args)).toThrow(says)
  })
})
