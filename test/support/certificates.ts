// Certificates for tests, created in this process by the code of `helios-raft certs`.
export {
  type CertificateOptions,
  issueCertificate,
  type KeyAndCertificate,
  makeAuthority,
} from '../../src/cli/certs/certificates.js'
export { fillDirectory } from '../../src/cli/certs/directory.js'
