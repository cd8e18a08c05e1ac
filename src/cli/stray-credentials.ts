// Keeps credentials out of the errors about arguments (H110). With `--token-file $(cat FILE)`, the shell passes each
// token after the first as an argument of its own.
import { isPath } from '../transports/tcp/security/credential-text.js'
import { ALL_FLAGS, type FlagName } from './flags.js'

const CREDENTIAL_FLAGS: readonly FlagName[] = ['token-file', 'secret-file', 'tls-key', 'tls-cert', 'tls-ca']

/** Removes the quoted arguments that follow a credential flag whose value may not be a path. */
export function withoutCredentials(message: string, args: readonly string[]): string {
  let shown = message
  for (const [at, arg] of args.entries()) {
    const flag = CREDENTIAL_FLAGS.find((name) => name === flagNameOf(arg))
    if (flag === undefined) continue
    const inline = arg.includes('=') ? [arg.slice(arg.indexOf('=') + 1)] : []
    const [value = '', ...rest] = [...inline, ...args.slice(at + 1)]
    if (isPath(value)) continue
    for (const word of rest) {
      if (Object.hasOwn(ALL_FLAGS, flagNameOf(word))) break
      shown = shown.replaceAll(`'${word}'`, `(not shown, in case it is content of the file of --${flag})`)
    }
  }
  return shown
}

/** Empty unless the argument is a flag. */
function flagNameOf(arg: string): string {
  return /^--([^=]*)/.exec(arg)?.[1] ?? ''
}
