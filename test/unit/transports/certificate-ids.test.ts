// Which node a certificate identifies. Subject alternative names are given in Node's string format.
import type { X509Certificate } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { clusterIdOf, problemOfName } from '../../../src/transports/tcp/security/certificate-ids.js'

const naming = (subjectAltName?: string): X509Certificate => ({ subjectAltName }) as X509Certificate
const claim = { nodeId: 'n1', clusterId: 'c' }

describe('matching a certificate to node n1 of cluster c', () => {
  it.each([
    'URI:raft://c/n1',
    'DNS:n1',
    'DNS:localhost, IP Address:127.0.0.1, DNS:n1',
    'DNS:x, URI:https://example.org/, URI:raft://c/n1',
    'URI:raft://d/n1, URI:raft://c/n1',
    'DNS:"a, b", DNS:n1',
    'URI:spiffe://x/n1, DNS:n1',
  ])('a certificate that names %s is accepted for node n1 of cluster c', (names) => {
    expect(problemOfName(naming(names), claim)).toBeNull()
  })

  it.each([
    undefined,
    '',
    'URI:raft://c/n2',
    'URI:raft://d/n1',
    // A raft: URI takes precedence over DNS names, even if it is malformed.
    'URI:raft://c/n2, DNS:n1',
    'URI:raft://c/n1/more, DNS:n1',
    'URI:raft:n1, DNS:n1',
    'URI:raft://C/n1',
    'URI:raft://c/N1',
    'DNS:N1',
    'DNS:*',
    'DNS:n1.example.org',
    'DNS:n*',
    'email:n1',
    'IP Address:n1',
    // One name that looks like two.
    'DNS:"x, DNS:n1"',
    'DNS:"x\\", DNS:n1", DNS:y',
    'URI:"raft://c/n1"',
    // Not in Node's format, so none of the names is trusted.
    'DNS:n1, nonsense',
    'DNS:n1,DNS:x"',
  ])('a certificate that names %s is rejected for node n1 of cluster c', (names) => {
    expect(problemOfName(naming(names), claim)).toMatch(
      names?.includes('URI:raft:') ? /^its certificate names .* and not 'raft:\/\/c\/n1'$/ : / and not 'DNS:n1'$/,
    )
  })

  it('until a node knows its cluster id, a certificate that names any cluster is accepted, provided that the node id matches', () => {
    const unknown = { nodeId: 'n1', clusterId: '' }
    expect(problemOfName(naming('URI:raft://d/n1'), unknown)).toBeNull()
    expect(problemOfName(naming('URI:raft://d/n2'), unknown)).toMatch(/not 'raft:\/\/CLUSTER_ID\/n1'/)
  })
})

it("clusterIdOf returns a certificate's cluster id only if it names exactly one cluster", () => {
  expect(clusterIdOf(naming('DNS:n1, URI:raft://c/n1'))).toBe('c')
  expect(clusterIdOf(naming('URI:raft://c/n1, URI:raft://c/n2'))).toBe('c')
  for (const names of [undefined, 'DNS:n1', 'URI:raft://c/n1, URI:raft://d/n1', 'URI:raft:c']) {
    expect(clusterIdOf(naming(names))).toBe('')
  }
})
