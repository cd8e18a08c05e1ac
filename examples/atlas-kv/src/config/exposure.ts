// Checks for addresses that are exposed to the network. Unencrypted Raft is an error; an unprotected client port is a
// warning.
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'
import type { Address } from './values.js'
import { formatAddress, isLoopback, isWildcard } from './values.js'

interface Protection {
  /** Whether the addresses require no password. */
  readonly isOpen: boolean
  /** Names of the settings whose addresses use TLS. */
  readonly secured: readonly string[]
}

/** Throws UsageError if the Raft port is exposed to the network and that is not explicitly allowed. */
export function checkRaftAddress(raft: Address, isAllowed: boolean, where: string): void {
  if (isLoopback(raft) || isAllowed) return
  throw new UsageError(
    `${where} ${formatAddress(raft)} is open to the network without encryption: use 127.0.0.1, give it certificates or a secret (--tls-cert, --raft-secret-file), or add --insecure to accept that anyone who reaches it can read and change everything`,
  )
}

/** Like `exposureWarnings`, but a port that protected mode closes to other machines gets a warning about that. */
export function clientPortWarnings(
  values: SettingValues,
  addresses: Readonly<Record<'listen' | 'http' | 'metrics', Address | null>>,
  protection: Protection,
): readonly string[] {
  if (!protection.isOpen || !values.isOn('protected-mode')) return exposureWarnings(values, addresses, protection)
  const { metrics, ...protectedPorts } = addresses
  const warnings = Object.entries(protectedPorts).flatMap(([name, address]) => {
    if (address === null || isLoopback(address)) return []
    return `${values.where(name)} ${formatAddress(address)} is in protected mode, because there is no password: it refuses clients and nodes that don't connect over loopback. To serve them, add --requirepass-file FILE`
  })
  return [...warnings, ...exposureWarnings(values, { metrics }, protection)]
}

/**
 * Returns a warning for each address that is exposed without a password or encryption.
 * @param addresses - addresses by setting name; null if the listener is disabled
 */
export function exposureWarnings(
  values: SettingValues,
  addresses: Readonly<Record<string, Address | null>>,
  { isOpen, secured }: Protection,
): readonly string[] {
  const warnings: string[] = []
  for (const [name, address] of Object.entries(addresses)) {
    const isSecured = secured.includes(name)
    if (address === null || isLoopback(address) || (isSecured && (!isOpen || name.startsWith('raft-')))) continue
    const reach = isWildcard(address) ? 'all interfaces' : 'the network'
    const lack = isOpen ? 'password or encryption' : 'encryption: passwords can be read in transit'
    const what = isSecured ? 'a password' : lack
    warnings.push(`${values.where(name)} ${formatAddress(address)} is open to ${reach} without ${what}`)
  }
  return warnings
}
