// Transport security modes for the cluster under test, and the credentials that each mode needs.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { TcpTransportOptions } from 'helios-raft/tcp'

export type Protection = 'plain' | 'secret' | 'certificates'
export const PROTECTIONS: readonly Protection[] = ['plain', 'secret', 'certificates']

export type Credentials = Pick<TcpTransportOptions, 'tls' | 'secret'>

const certificateProgram = fileURLToPath(new URL('../../../examples/certificates/bin/helios-certs.js', import.meta.url))

/** Returns a function that gives each node's credentials. Certificates are generated in `directory`. */
export function credentialsOf(
  protection: Protection,
  ids: readonly string[],
  directory: string,
): (id: string) => Credentials {
  if (protection === 'plain') return () => ({})
  if (protection === 'secret') return () => ({ secret: 'only for the benchmark' })
  const folder = join(directory, 'certificates')
  execFileSync(process.execPath, [certificateProgram, '--nodes', ids.join(), '--out', folder])
  const file = (name: string) => ({ file: join(folder, name) })
  return (id) => ({ tls: { key: file(`${id}.key`), cert: file(`${id}.crt`), ca: file('ca.crt') } })
}
