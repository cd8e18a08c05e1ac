// Fuzz target for the subject alternative names in a peer's certificate, as formatted by Node.
import type { X509Certificate } from 'node:crypto'
import { clusterIdOf, problemOfName } from '../../../../dist/transports/tcp/security/certificate-ids.js'
import { expect, type FuzzTarget } from '../harness/target.js'

const CLAIM = { nodeId: 'node-1', clusterId: 'orders' }

const certificateNames: FuzzTarget = {
  name: 'certificate-names',
  samples: () =>
    ['URI:raft://orders/node-1, DNS:node-2', 'DNS:node-1, IP Address:127.0.0.1, DNS:"a, URI:x"'].map((text) =>
      Buffer.from(text),
    ),
  words: [', ', 'URI:', 'DNS:', '"', '\\', 'raft://orders/node-1', 'raft://other/node-1'],
  feed(input) {
    const subjectAltName = Buffer.from(input).toString('latin1')
    const certificate = { subjectAltName } as X509Certificate
    clusterIdOf(certificate)
    if (problemOfName(certificate, CLAIM) !== null) return 'refused'
    expect(
      /(^|, )(URI:raft:\/\/orders\/node-1|DNS:node-1)(, |$)/.test(subjectAltName),
      'a certificate speaks for a node that it does not name',
    )
  },
  isRefusal: () => false,
}

export const CERTIFICATE_TARGETS: readonly FuzzTarget[] = [certificateNames]
