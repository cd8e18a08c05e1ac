// TcpTransport's errors for unusable certificates and keys, raised locally before a peer has to refuse them.
import { describe, expect, it } from 'vitest'
import { Certificates } from '../../../src/transports/tcp/security/certificates.js'
import { makeAuthority, tlsFor } from '../../integration/tcp/certificates.js'

const authority = await makeAuthority()
const OWN = await tlsFor('n1', authority)

/** A server-only certificate, as issued for web servers. Generated with openssl. */
const FOR_SERVERS = `-----BEGIN CERTIFICATE-----
MIIBkzCCATmgAwIBAgIUZ0dIhTKIGNRtBGWcCSTTo+veW0cwCgYIKoZIzj0EAwIw
DDEKMAgGA1UEAwwBbjAgFw0yNjEyMjAxMjA2NTVaGA8yMTI2MTEyNjEyMDY1NVow
DDEKMAgGA1UEAwwBbjBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABAgWYogyqecf
h4D+zEwMhigKu3O9/6+RH51Z+Ybnogh8nFxhRe3i1716Bd5qxrLUunwmgZTcSVlN
a/0eTSHK3BqjdzB1MB0GA1UdDgQWBBRJ2VTi57kpV1+QIyi8LTcFACzJ3zAfBgNV
HSMEGDAWgBRJ2VTi57kpV1+QIyi8LTcFACzJ3zAPBgNVHRMBAf8EBTADAQH/MA0G
A1UdEQQGMASCAm4xMBMGA1UdJQQMMAoGCCsGAQUFBwMBMAoGCCqGSM49BAMCA0gA
MEUCIHXnMJ7GWhiikTSuOL1CtcuJulUUevc2epnAlwrQfv5yAiEAxdAF/zK+SPTf
8RqbgWAlo/eMI+1sOamGXFXH+NK11eI=
-----END CERTIFICATE-----
`

describe('unusable TLS credentials', () => {
  it.each([
    ['a server-only certificate', { cert: FOR_SERVERS }, /tls\.cert is not for both ends .* serverAuth and clientAuth/],
    [
      'a path as the certificate',
      { cert: 'certs/n1.crt' },
      /tls\.cert .*: the path of a file is given as { file: path }/,
    ],
    ['a path as the key', { key: 'certs/n1.key' }, /tls\.key .*: the path of a file is given as { file: path }/],
    ['the key as the certificate', { cert: OWN.key }, /tls\.cert .*: a line BEGIN CERTIFICATE is missing/],
    [
      'a key with a passphrase',
      { key: '-----BEGIN ENCRYPTED PRIVATE KEY-----\nMA==\n-----END ENCRYPTED PRIVATE KEY-----\n' },
      /tls\.key is encrypted by a passphrase: .* 'openssl pkey/,
    ],
  ])('Certificates rejects %s and explains the fix', (_, wrong, message) => {
    const options = { ...OWN, ...wrong }
    expect(() => new Certificates(options, options)).toThrow(message)
  })
})

it("loading TLS credentials produces a warning if the node's own certificate does not chain to a CA in tls.ca", async () => {
  const other = await makeAuthority()
  expect(new Certificates(OWN, OWN).warning).toBeNull()
  const foreign = { ...OWN, ca: other.cert }
  expect(new Certificates(foreign, foreign).warning).toMatch(
    /will refuse .* put the intermediate certificates after it/,
  )
  const both = { ...OWN, ca: other.cert + authority.cert }
  expect(new Certificates(both, both).warning).toBeNull()
})
