// The TLS flags, and how they are validated against each other.
import { describe, expect, it } from 'vitest'
import { resolveAtlasOptions } from '../../src/config/options.js'

const pair = ['--tls-cert=a.crt', '--tls-key=a.key']

function optionsOf(args: readonly string[], environment: Record<string, string> = {}) {
  const options = resolveAtlasOptions(args, environment)
  if (typeof options === 'string' || 'text' in options) throw new Error('no options')
  return options
}

describe('TLS flags', () => {
  it('TLS applies to all ports or to those in --tls-ports, and can be set from the environment', () => {
    expect(optionsOf([]).tls).toBeNull()
    expect(optionsOf([...pair, '--tls-ca=ca.crt']).tls).toEqual({
      files: { cert: 'a.crt', key: 'a.key', ca: 'ca.crt' },
      ports: new Set(['raft', 'resp', 'http']),
    })
    const environment = { ATLAS_TLS_CERT: 'a.crt', ATLAS_TLS_KEY: 'a.key', ATLAS_TLS_PORTS: 'http, resp' }
    expect(optionsOf([], environment).tls).toEqual({
      files: { cert: 'a.crt', key: 'a.key', ca: null },
      ports: new Set(['http', 'resp']),
    })
  })

  it('the warning about listening on all interfaces mentions missing encryption only for ports that do not use TLS', () => {
    const open = ['--listen=0.0.0.0:6379', '--http=0.0.0.0:8080', ...pair, '--tls-ports=resp']
    expect(optionsOf([...open, '--protected-mode=false']).warnings).toEqual([
      '--listen 0.0.0.0:6379 is open to all interfaces without a password',
      '--http 0.0.0.0:8080 is open to all interfaces without password or encryption',
    ])
  })

  it('the Raft port may listen on a non-loopback address if it is protected by TLS or a shared secret', () => {
    const listen = '--raft-addr=10.0.0.1:7000'
    expect(() => optionsOf([listen, ...pair, '--tls-ports=http'])).toThrow(/--tls-cert, --raft-secret-file/)
    expect(optionsOf([listen, ...pair, '--tls-ca=ca.crt']).warnings).toEqual([])
    expect(optionsOf([listen], { ATLAS_RAFT_SECRET: 'a long secret text' }).warnings).toEqual([])
    expect(optionsOf([listen, '--raft-secret=a long secret text']).warnings).toEqual([
      expect.stringMatching(
        /^--raft-secret is visible in the process list.* use --raft-secret-file or ATLAS_RAFT_SECRET$/,
      ),
    ])
    expect(optionsOf(['--raft-secret-file=s']).raftSecret).toEqual({ file: 's' })
    expect(() => optionsOf([], { ATLAS_RAFT_SECRET: '' })).toThrow(/is set but empty/)
  })

  it.each([
    [['--raft-secret=x', '--raft-secret-file=y'], /are both given: drop one/],
    [['--tls-ca=ca.crt'], /--tls-ca needs a certificate for this node: add --tls-cert FILE and --tls-key FILE/],
    [['--tls-key=a.key'], /add --tls-cert FILE/],
    [['--tls-cert=a.crt'], /add --tls-key FILE/],
    [pair, /add --tls-ca FILE, or --tls-ports resp,http/],
    [[...pair, '--tls-ports=redis'], /--tls-ports holds "redis", but each item must be one of raft, resp, http/],
  ])('the invalid TLS or Raft secret flags %j are rejected with an explanation', (args, message) => {
    expect(() => optionsOf(args)).toThrow(message)
  })
})
