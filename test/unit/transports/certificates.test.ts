// Certificate chain validation: every link up to the CA must be signed, and none may be revoked.
import { X509Certificate } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { issueCertificate, makeAuthority } from '../../../src/cli/certs/certificates.js'
import { Certificates } from '../../../src/transports/tcp/security/certificates.js'

const ROOT = `-----BEGIN CERTIFICATE-----
MIIBdjCCARugAwIBAgIURVA+uf3ovPwOh8bOs1NERMRgh4EwCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEcm9vdDAgFw0yNjEyMjAxMjAwNDNaGA8yMTI2MTEyNjEyMDA0
M1owDzENMAsGA1UEAwwEcm9vdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABH9u
IA93t18/l8ACkDyF4jAWmasVnIBN3bYM2wfY22covUAJoypFRhrm8khE69bQFQby
W/vyXXmErQAxXktZaSajUzBRMB0GA1UdDgQWBBQCRAjC2SzXqI6NMb1IJc/FrIU5
QTAfBgNVHSMEGDAWgBQCRAjC2SzXqI6NMb1IJc/FrIU5QTAPBgNVHRMBAf8EBTAD
AQH/MAoGCCqGSM49BAMCA0kAMEYCIQCOmkwPEhGF3C3UU89d2s+5dvdOalPsK5dw
8hSDguRU7gIhALk42bGBWdytDFmlfgVSF0kV5R+V/E/8hSW1ycF5sbsQ
-----END CERTIFICATE-----`

/** Issued by ROOT. */
const BETWEEN = `-----BEGIN CERTIFICATE-----
MIIBeDCCAR6gAwIBAgIUearJiqHencFU14BYOQ3b8+z6ooswCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEcm9vdDAgFw0yNjEyMjAxMjAwNDNaGA8yMTI2MTEyNjEyMDA0
M1owEjEQMA4GA1UEAwwHYmV0d2VlbjBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IA
BPYOFHAd4UI3zf81Eru+4ItyLzZTKYhPobEUM0N8bPNEQawNFzeZi1vJ4TTS7Y+x
/kTh5qP9bY8wjH69t+MT58yjUzBRMA8GA1UdEwEB/wQFMAMBAf8wHQYDVR0OBBYE
FLJqSzOitSx0Ru6YxmftfyRT5of0MB8GA1UdIwQYMBaAFAJECMLZLNeojo0xvUgl
z8WshTlBMAoGCCqGSM49BAMCA0gAMEUCIA/7xm/p6JZ3VIszuHSYpl5PBU6L7SR0
3057J9xSczO0AiEAjKQiWSA8VWBwFqP/dzyeIYV+iLWYHHiV/41lpaeb4RU=
-----END CERTIFICATE-----`

/** Issued by BETWEEN for 'n1'. */
const LEAF = `-----BEGIN CERTIFICATE-----
MIIBdTCCARqgAwIBAgIUB2nLstyIanYuKdUlyF/OtG5Wor4wCgYIKoZIzj0EAwIw
EjEQMA4GA1UEAwwHYmV0d2VlbjAgFw0yNjEyMjAxMjAwNDNaGA8yMTI2MTEyNjEy
MDA0M1owDTELMAkGA1UEAwwCbjEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQ9
A+Q3kEa42Nj3p225/4Ev7TJ0srh5vIsBEObqu9tQ6tCstqRHP0LbwX6guaQB/HG2
5Nr3bNES8ZqC/N/r5AJBo1EwTzANBgNVHREEBjAEggJuMTAdBgNVHQ4EFgQUmP3X
WiGvPE4tgwUcCOL6UTCOfpcwHwYDVR0jBBgwFoAUsmpLM6K1LHRG7pjGZ+1/JFPm
h/QwCgYIKoZIzj0EAwIDSQAwRgIhAMzqYbgx7eNgU25wVvKIl1+JoUtRsmVy0N48
S0z0zxcbAiEA9JKbwJ5DerkRjzXCwFUWLMeqYRQzLSWPaC0qoBg3cN8=
-----END CERTIFICATE-----`

const other = await makeAuthority()
const own = await issueCertificate(other, 'n2')

/** Builds a certificate as received on a connection on which `others` were sent as its chain. */
function sent(pem: string, ...others: readonly string[]): X509Certificate {
  const [next, ...rest] = others
  const value = next === undefined ? undefined : sent(next, ...rest)
  return Object.defineProperty(new X509Certificate(pem), 'issuerCertificate', { value })
}

function problemOf(certificate: X509Certificate, ca: string, revoked: readonly string[] = []): string | null {
  const texts = { ...own, ca }
  return new Certificates({ ...texts, revoked }, texts).problemOf(certificate)
}

const UNKNOWN = /authority of its certificate is not in tls\.ca, or was revoked/

describe('certificate chains', () => {
  it.each([[[BETWEEN]], [[own.cert, BETWEEN]], [[BETWEEN, BETWEEN, own.cert]]])(
    'a certificate is trusted when the presented chain leads to the CA, in any order (%#)',
    (others) => {
      expect(problemOf(sent(LEAF, ...others), ROOT)).toBeNull()
      expect(problemOf(sent(LEAF, ...others), BETWEEN)).toBeNull()
    },
  )

  it('a certificate is not trusted because an unrelated trusted certificate was sent with it', () => {
    expect(problemOf(sent(LEAF, own.cert), other.cert)).toMatch(UNKNOWN)
    expect(problemOf(sent(LEAF, BETWEEN, own.cert), other.cert)).toMatch(UNKNOWN)
    expect(problemOf(sent(LEAF), ROOT)).toMatch(UNKNOWN)
  })

  it('a certificate is not trusted when it or its issuer is listed in tls.revoked', () => {
    const [leaf, between] = [LEAF, BETWEEN].map((pem) => new X509Certificate(pem).fingerprint256)
    expect(problemOf(sent(LEAF, BETWEEN), ROOT, [leaf!])).toBe('its certificate was revoked')
    expect(problemOf(sent(LEAF, own.cert, BETWEEN), ROOT, [between!])).toMatch(UNKNOWN)
    // Users often put the whole chain in tls.ca.
    expect(problemOf(sent(LEAF, BETWEEN), ROOT + BETWEEN, [between!])).toMatch(UNKNOWN)
  })
})
