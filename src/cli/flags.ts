// The flags of all commands of `helios-raft`. They share one table because they may come before the command, and finding
// it requires knowing which of them take a value. No I/O.

/** Options for `parseArgs`. A name has the same type in every command that accepts it. */
export const ALL_FLAGS = {
  address: { type: 'string' },
  'alive-ms': { type: 'string' },
  'allow-http': { type: 'boolean' },
  'allow-stale': { type: 'boolean' },
  cluster: { type: 'string' },
  'cluster-id': { type: 'string' },
  compact: { type: 'boolean' },
  database: { type: 'string' },
  days: { type: 'string' },
  directory: { type: 'string' },
  endpoints: { type: 'string', multiple: true },
  exact: { type: 'boolean' },
  force: { type: 'boolean' },
  from: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
  hosts: { type: 'string' },
  id: { type: 'string' },
  ids: { type: 'string' },
  insecure: { type: 'boolean' },
  join: { type: 'string', multiple: true },
  json: { type: 'boolean' },
  learner: { type: 'boolean' },
  listen: { type: 'string' },
  member: { type: 'string' },
  members: { type: 'string' },
  metadata: { type: 'string', multiple: true },
  'new-keys': { type: 'boolean' },
  nodes: { type: 'string' },
  out: { type: 'string' },
  'secret-file': { type: 'string' },
  state: { type: 'string' },
  store: { type: 'string' },
  timeout: { type: 'string' },
  'tls-ca': { type: 'string' },
  'tls-cert': { type: 'string' },
  'tls-key': { type: 'string' },
  to: { type: 'string' },
  'token-file': { type: 'string' },
  values: { type: 'boolean' },
  yes: { type: 'boolean' },
  zone: { type: 'string' },
} as const

export type FlagName = keyof typeof ALL_FLAGS

export type FlagOptions<Name extends FlagName> = Pick<typeof ALL_FLAGS, Name>

/** Returns the options for `parseArgs` of a command that accepts these flags. */
export function optionsOf<Name extends FlagName>(names: readonly Name[]): FlagOptions<Name> {
  return Object.fromEntries(names.map((name) => [name, ALL_FLAGS[name]])) as FlagOptions<Name>
}
