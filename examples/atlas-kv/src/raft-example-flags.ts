// The command line of raft-example. Its arguments are translated into flags of helios-atlasd, so that both programs
// accept the same configuration file.
import { HELP_FLAG, parseFlags, quote, valueFlag } from './config/flags.js'
import type { AtlasOptions } from './config/options.js'
import { UsageError } from './config/usage-error.js'
import { loadAtlasOptions } from './server/load-options.js'

/** The help text. */
export const USAGE =
  'usage: raft-example node-1 (or node-2, node-3), or raft-example ID --config FILE; --log-level debug shows more'
const MEMBERS: ReadonlyMap<string, string> = new Map([
  ['node-1', '127.0.0.1:9001'],
  ['node-2', '127.0.0.1:9002'],
  ['node-3', '127.0.0.1:9003'],
])

/** Returns the node's options, or 'help' if the arguments ask for the help text. Throws UsageError. */
export async function loadExampleOptions(argv: readonly string[]): Promise<AtlasOptions | 'help'> {
  const settings = settingsOf(argv)
  if (settings === 'help') return 'help'
  // The cast is safe: the settings include no informational flag such as --help.
  return (await loadAtlasOptions(settings, {})) as AtlasOptions
}

/** Translates the arguments into helios-atlasd flags. Throws UsageError. */
function settingsOf(argv: readonly string[]): readonly string[] | 'help' {
  const isId = (word: string, at: number): boolean =>
    !word.startsWith('-') && !/^--?(config|log-level)$/.test(argv[at - 1] ?? '')
  const [id, extra] = argv.filter(isId)
  if (extra !== undefined) throw new UsageError(`unexpected argument ${quote(extra)}; ${USAGE}`)
  const specs = [
    valueFlag('config', 'FILE', 'addresses and directories'),
    valueFlag('log-level', 'LEVEL', 'debug, info, warn or error'),
    HELP_FLAG,
  ]
  const flags = parseFlags(
    argv.filter((word, at) => !isId(word, at)),
    specs,
  )
  if (flags.get('help') === 'true') return 'help'
  const config = flags.get('config')
  const level = flags.has('log-level') ? [`--log-level=${flags.get('log-level')}`] : []
  if (config !== undefined) {
    return [`--config=${config}`, ...level, ...(id === undefined ? [] : [`--raft-node-id=${id}`])]
  }
  if (id === undefined) throw new UsageError(`which node is this? ${USAGE}`)
  return [...builtIn(id), ...level]
}

function builtIn(id: string): readonly string[] {
  const address = MEMBERS.get(id)
  if (address === undefined) throw new UsageError(`there is no node ${quote(id)}; ${USAGE}`)
  const peers = [...MEMBERS].filter(([other]) => other !== id).map((peer) => peer.join(':'))
  return [
    `--raft-node-id=${id}`,
    `--raft-addr=${address}`,
    `--raft-peers=${peers.join(',')}`,
    `--data-dir=data/${id}`,
    `--raft-data-dir=data/${id}`,
    '--store=level',
  ]
}
