// Loads the server settings, including those in the --config file.
import { type ConfigFile, parseConfigFile } from '../config/config-file.js'
import { readCredentialFile } from '../config/credential-text.js'
import { configPathOf, resolveAtlasOptions, wantsConfigCheck } from '../config/options.js'
import { unreadableError } from '../node/start-error.js'
import { checkConfig } from './check-config.js'

/** Maximum size of a configuration file; enough for thousands of lines. */
const MAX_BYTES = 64 * 1024

/**
 * Reads the configuration file, calls `resolveAtlasOptions`, and runs --check-config. Rejects with UsageError for
 * invalid settings, or StartError for an unreadable configuration file.
 */
export async function loadAtlasOptions(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Promise<ReturnType<typeof resolveAtlasOptions>> {
  const path = configPathOf(argv, environment)
  const options = resolveAtlasOptions(argv, environment, path === null ? null : await readConfigFile(path))
  if (typeof options === 'string' || 'text' in options) return options
  return wantsConfigCheck(argv) ? { text: await checkConfig(options) } : options
}

async function readConfigFile(path: string): Promise<ConfigFile> {
  // The settings may include passwords.
  const { bytes, isPublic } = await readCredentialFile(path, { maxBytes: MAX_BYTES }).catch((cause) => {
    throw unreadableError(cause, '--config')
  })
  return parseConfigFile(bytes, path, isPublic)
}
