// Addresses reachable from other machines: an error for unencrypted Raft, a warning for client ports.
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'
import type { Address } from './values.js'
import { formatAddress, isLoopback, isWildcard } from './values.js'

/** Throws UsageError for a Raft port that strangers could write to. */
export function checkRaftAddress(raft: Address, isAllowed: boolean, where: string): void {
  if (isLoopback(raft) || isAllowed) return
  throw new UsageError(
    `${where} ${formatAddress(raft)} is open to the network without encryption: use 127.0.0.1, give it certificates or a secret (--tls-cert, --raft-secret-file), or add --insecure to accept that anyone who reaches it can read and change everything`,
  )
}

/**
 * A warning for each address that is open to others.
 * @param addresses - by the name of their setting; null where nothing listens
 * @param isOpen - nobody needs a password there
 * @param secured - settings of the addresses that take TLS
 */
export function openings(
  values: SettingValues,
  addresses: Readonly<Record<string, Address | null>>,
  { isOpen, secured }: { readonly isOpen: boolean; readonly secured: readonly string[] },
): readonly string[] {
  const warnings: string[] = []
  for (const [name, address] of Object.entries(addresses)) {
    const isSecured = secured.includes(name)
    if (address === null || isLoopback(address) || (isSecured && (!isOpen || name.startsWith('raft-')))) continue
    const reach = isWildcard(address) ? 'all interfaces' : 'the network'
    const lack = isOpen ? 'password or encryption' : 'encryption: passwords can be read on the way'
    const what = isSecured ? 'a password' : lack
    warnings.push(`${values.where(name)} ${formatAddress(address)} is open to ${reach} without ${what}`)
  }
  return warnings
}
