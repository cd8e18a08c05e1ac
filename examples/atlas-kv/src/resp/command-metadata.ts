// Command metadata that Redis 7 reports in addition to names and numbers: ACL categories, key usage flags, and tips for
// cluster clients. Keyed by command name, such as `client|id` for a subcommand.

/** ACL categories that can't be derived from a command's flags. */
const CATEGORIES = index({
  string:
    'get set mget mset msetnx setnx setex psetex getset getdel getex append strlen incr decr incrby decrby incrbyfloat',
  keyspace: `exists dbsize del flushdb flushall expire pexpire expireat pexpireat persist ttl pttl expiretime pexpiretime unlink touch
    type keys scan rename renamenx copy`,
  dangerous: 'flushdb flushall keys info lastsave role',
  admin: 'lastsave role',
  connection: `auth hello reset ping echo select quit readonly readwrite wait asking command client|id client|info client|list
    client|getname client|setname client|setinfo client|help command|count command|getkeys command|getkeysandflags command|info
    command|list command|help command|docs`,
  transaction: 'multi exec discard watch unwatch',
  scripting: 'eval evalsha eval_ro evalsha_ro script|load script|exists script|flush script|kill script|help',
})

/**
 * Key usage flags. A command that is listed once uses all its keys that way; if it is listed twice, the entries are for
 * its first and second key.
 */
const KEY_USES = index({
  'RO access': 'get mget ttl pttl expiretime pexpiretime copy eval_ro evalsha_ro',
  RO: 'exists strlen touch type watch',
  'RW access update': 'incr decr incrby decrby getset getex incrbyfloat eval evalsha',
  'RW access update variable_flags': 'set',
  'RW access delete': 'getdel rename renamenx',
  'RM delete': 'del unlink',
  'RW insert': 'append',
  'RW update': 'expire pexpire expireat pexpireat persist',
  'OW update': 'mset setex psetex rename copy',
  'OW insert': 'setnx msetnx renamenx',
})

const NOTES = index({
  'RW and ACCESS due to the optional `GET` argument': 'set',
  'RW and UPDATE because it changes the TTL': 'getex',
  'We cannot tell how the keys will be used so we assume the worst, RW and UPDATE': 'eval',
  'We cannot tell how the keys will be used so we assume the worst, RO and ACCESS': 'eval_ro',
})

/** Command tips, in the order in which they are reported. */
const TIPS = index({
  nondeterministic_output: `ttl pttl scan info lastsave time client|info client|list cluster|nodes cluster|shards cluster|info
    cluster|slots cluster|getkeysinslot`,
  'request_policy:multi_shard': 'mget exists del mset msetnx unlink touch',
  'request_policy:all_shards': 'dbsize flushdb flushall keys ping info wait script|exists script|kill',
  'request_policy:all_nodes': 'script|load script|flush',
  'request_policy:special': 'scan',
  nondeterministic_output_order: 'keys command command|info command|list command|docs',
  'response_policy:agg_sum': 'exists dbsize del unlink touch',
  'response_policy:agg_min': 'msetnx wait',
  'response_policy:agg_logical_and': 'script|exists',
  'response_policy:one_succeeded': 'script|kill',
  'response_policy:all_succeeded': 'mset flushdb flushall ping script|load script|flush',
  'response_policy:special': 'info',
})

/** The order in which Redis lists ACL categories. */
const ORDER = 'keyspace read write string admin fast slow dangerous connection transaction scripting'.split(' ')

/**
 * Returns a command's ACL categories, each prefixed with @.
 * @param flags - the command's flags
 */
export function categoriesOf(name: string, flags: readonly string[]): readonly string[] {
  const found = new Set(CATEGORIES.get(name))
  if (flags.includes('readonly') && !found.has('scripting')) found.add('read')
  if (flags.includes('write')) found.add('write')
  if (flags.includes('admin')) found.add('admin').add('dangerous')
  found.add(flags.includes('fast') ? 'fast' : 'slow')
  return ORDER.filter((category) => found.has(category)).map((category) => `@${category}`)
}

export function tipsOf(name: string): readonly string[] {
  return TIPS.get(name) ?? []
}

interface KeyUse {
  readonly note: string | null
  readonly flags: readonly string[]
}

/**
 * Returns how a command uses its keys: one entry for all keys, or one each for the first and second key.
 * @param flags - the command's flags
 */
export function keyUsesOf(name: string, flags: readonly string[]): readonly KeyUse[] {
  const uses = KEY_USES.get(name) ?? [flags.includes('readonly') ? 'RO access' : 'RW access update']
  return uses.map((use) => ({ note: NOTES.get(name)?.[0] ?? null, flags: use.split(' ') }))
}

/** Inverts a table of text to command names into a map of command name to texts. */
function index(texts: Readonly<Record<string, string>>): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>()
  for (const [text, names] of Object.entries(texts)) {
    for (const name of names.split(/\s+/)) found.getOrInsert(name, []).push(text)
  }
  return found
}
