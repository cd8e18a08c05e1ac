// Loads the credentials that atlasctl presents and the CA that it trusts, from the files given by its flags.
import { firstPasswordIn } from '../access/password-file.js'
import type { Login } from '../config/login-options.js'
import { StartError } from '../config/usage-error.js'
import { readPem } from '../net/certificates.js'
import type { Trust } from '../net/outbound.js'

interface Credentials {
  readonly user: string
  readonly password: string | null
  /** TLS trust settings; null for plaintext. */
  readonly trust: Trust | null
}

/** Reads the password and CA files. Rejects with StartError. */
export async function credentialsOf({ user, password, ca }: Login = NO_LOGIN): Promise<Credentials> {
  return {
    user,
    password: password === null ? null : await passwordIn(password),
    trust: ca === null ? null : { ca: await authorityIn(ca), namesNodes: false, takesPlain: false },
  }
}

const NO_LOGIN: Login = { user: 'default', password: null, ca: null }

async function passwordIn(password: string | { readonly file: string }): Promise<string> {
  return typeof password === 'string' ? password : await firstPasswordIn(password.file)
}

async function authorityIn(file: string): Promise<string> {
  const text = await readPem(file, '--tls-ca')
  if (text.includes('-----BEGIN CERTIFICATE-----')) return text
  throw new StartError(`${JSON.stringify(file)} (--tls-ca) holds no certificate in PEM`)
}
