// An intermediate certificate authority, as a company's usually is, made by OpenSSL.
import { execFileSync } from 'node:child_process'

const FLAGS = 'req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650'

/** Writes root.crt to the directory, and ca.crt and ca.key of an authority that the root has issued. */
export function makeIntermediateAuthority(directory: string): void {
  const make = (name: string, ...more: string[]): void => {
    const files = ['-keyout', `${name}.key`, '-out', `${name}.crt`, '-subj', `/CN=${name}`]
    const args = [...FLAGS.split(' '), ...files, '-addext', 'basicConstraints=critical,CA:TRUE', ...more]
    execFileSync('openssl', args, { cwd: directory, stdio: 'pipe' })
  }
  make('root')
  make('ca', '-CA', 'root.crt', '-CAkey', 'root.key')
}
