// Secures a local cluster: generates certificates with helios-certs and a password in the cluster's directory. Existing
// files are reused.
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { firstPasswordIn } from '../access/password-file.js'
import { booleanFlag, type FlagSpec } from '../config/flags.js'
import { StartError } from '../config/usage-error.js'
import { errorText } from '../log/error-text.js'

const PROGRAM = fileURLToPath(new URL('../../../certificates/bin/helios-certs.js', import.meta.url))
const PASSWORD_BYTES = 18

export const SECURE_FLAG: FlagSpec = booleanFlag('secure', 'TLS on every port, and a password (default false)')

export interface LocalSecurity {
  /** Directory with ca.crt, and a .crt and .key file for each node. */
  readonly certificates: string
  readonly passwordFile: string
  readonly password: string
  /** The CA certificate in PEM format. */
  readonly authority: string
}

/** Generates any missing certificates and password. Rejects with StartError. */
export async function secure(directory: string, nodes: readonly string[]): Promise<LocalSecurity> {
  const certificates = join(directory, 'certs')
  const passwordFile = join(directory, 'password')
  if (!existsSync(join(certificates, 'ca.crt'))) {
    const args = [PROGRAM, '--nodes', nodes.join(','), '--out', certificates]
    await promisify(execFile)(process.execPath, args).catch((cause: unknown) => {
      throw new StartError(`cannot create certificates: ${errorText(cause)}`, { cause })
    })
  }
  if (!existsSync(passwordFile)) {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    writeFileSync(passwordFile, `${randomBytes(PASSWORD_BYTES).toString('base64url')}\n`, { mode: 0o600 })
  }
  return {
    certificates,
    passwordFile,
    password: await firstPasswordIn(passwordFile),
    authority: readFileSync(join(certificates, 'ca.crt'), 'utf8'),
  }
}

/** Returns the TLS and password flags for one node. */
export function securityFlags(id: string, { certificates, passwordFile }: LocalSecurity): readonly string[] {
  const file = (name: string): string => join(certificates, name)
  return [
    `--tls-cert=${file(`${id}.crt`)}`,
    `--tls-key=${file(`${id}.key`)}`,
    `--tls-ca=${file('ca.crt')}`,
    `--requirepass-file=${passwordFile}`,
  ]
}

/** Returns shell commands that read the demo's greeting, for the user to paste. */
export function clientLines(
  { resp, http }: { readonly resp: number; readonly http: number },
  security: LocalSecurity | null,
): readonly string[] {
  if (security === null) {
    return [`redis-cli -p ${resp} GET greeting      curl http://127.0.0.1:${http}/kv/greeting`]
  }
  const ca = join(security.certificates, 'ca.crt')
  const password = `"$(cat ${security.passwordFile})"`
  return [
    `REDISCLI_AUTH=${password} redis-cli -p ${resp} --tls --cacert ${ca} GET greeting`,
    `curl --cacert ${ca} -u default:${password} https://127.0.0.1:${http}/kv/greeting`,
  ]
}
