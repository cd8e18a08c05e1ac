// The certificate authority of a run with TLS, and the certificate of each node.
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { fillDirectory } from '../../../../../../dist/cli/certs/directory.js'
import { dial, type Trust } from '../../../../dist/net/outbound.js'
import type { Member } from './member.js'

/** Certificate lifetime, longer than the longest run. */
const DAYS = 30
const HANDSHAKE_MS = 2_000

export class CertificateAuthority {
  readonly #directory: string

  private constructor(directory: string) {
    this.#directory = directory
  }

  static async make(directory: string, nodes: readonly Member[]): Promise<CertificateAuthority> {
    // A joining node knows the members only by their addresses.
    for (const { id, host } of nodes) {
      await fillDirectory({ directory, nodes: [id], hosts: [host], days: DAYS, newKeys: false })
    }
    return new CertificateAuthority(directory)
  }

  /** Client TLS settings: the certificate must name the intended node, and there is no fallback to plaintext. */
  get trust(): Trust {
    return { ca: readFileSync(this.#file('ca.crt'), 'utf8'), namesNodes: true, takesPlain: false }
  }

  flagsOf({ id }: Member): readonly string[] {
    const [cert, key, ca] = [`${id}.crt`, `${id}.key`, 'ca.crt'].map((name) => this.#file(name))
    return [`--tls-cert=${cert}`, `--tls-key=${key}`, `--tls-ca=${ca}`]
  }

  /** Replaces the node's key and certificate on disk. */
  async renew({ id }: Member): Promise<void> {
    await fillDirectory({ directory: this.#directory, nodes: [id], days: DAYS, newKeys: true })
  }

  /** Whether the node presents the certificate that is on disk. */
  async isPresentedBy({ id, host, resp, trust }: Member): Promise<boolean> {
    const target = { address: { host, port: resp }, id }
    const socket = await dial(trust, target, AbortSignal.timeout(HANDSHAKE_MS)).catch(() => null)
    const presented = (socket as TLSSocket | null)?.getPeerX509Certificate()?.fingerprint256
    socket?.destroy()
    return presented === new X509Certificate(readFileSync(this.#file(`${id}.crt`))).fingerprint256
  }

  #file(name: string): string {
    return join(this.#directory, name)
  }
}
