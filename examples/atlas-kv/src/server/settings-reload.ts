// Reloads settings on SIGHUP: applies those that can change at runtime, and warns about changes that need a restart. It
// never stops the server: if the new settings are invalid, the old ones stay and the error is logged.
import type { Logger } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { SETTINGS } from '../config/settings.js'
import { errorText } from '../log/error-text.js'

interface SettingsReloadOptions {
  /** The options that the server was started with. */
  readonly options: AtlasOptions
  /** Reloads the options. */
  readonly load: () => Promise<AtlasOptions>
  /** Applies the settings that can change at runtime, or throws and changes nothing. */
  readonly apply: (options: AtlasOptions) => void
  readonly logger: Logger
}

interface Change {
  readonly name: string
  readonly isLive: boolean
  /** Source of the new value, or of the old value if the setting was removed. */
  readonly where: string
}

export class SettingsReload {
  readonly #sources: SettingsReloadOptions
  /** Raw values currently in effect, by setting name. */
  readonly #texts: Map<string, string>
  #warnings: readonly string[]
  #running: Promise<void> = Promise.resolve()

  constructor(sources: SettingsReloadOptions) {
    const { given, warnings } = sources.options
    this.#sources = sources
    this.#texts = new Map([...given].map(([name, { text }]) => [name, text]))
    this.#warnings = warnings
  }

  /** Reloads the settings. Concurrent calls are serialized. Never rejects. */
  run(): Promise<void> {
    this.#running = this.#running.then(() => this.#reload())
    return this.#running
  }

  async #reload(): Promise<void> {
    const { load, apply, logger } = this.#sources
    try {
      const options = await load()
      const changes = this.#changesIn(options)
      if (changes.some(({ isLive }) => isLive)) apply(options)
      this.#recordChanges(options, changes)
    } catch (error) {
      for (const problem of errorText(error).split('\n')) logger.error({}, `Keeping the previous settings: ${problem}`)
    }
  }

  #changesIn({ given }: AtlasOptions): readonly Change[] {
    return SETTINGS.flatMap(({ name, isLive, default: usual }) => {
      const next = given.get(name)
      if ((next?.text ?? usual) === (this.#texts.get(name) ?? usual)) return []
      const where = next?.where ?? this.#sources.options.given.get(name)?.where ?? `--${name}`
      // Removing a setting that has no default needs a restart, because there is no value to revert to.
      return [{ name, isLive: isLive === true && (next !== undefined || usual !== undefined), where }]
    })
  }

  #recordChanges({ given, warnings }: AtlasOptions, changes: readonly Change[]): void {
    const { logger } = this.#sources
    for (const warning of warnings) if (!this.#warnings.includes(warning)) logger.warn({}, warning)
    this.#warnings = warnings
    for (const { name, isLive, where } of changes) {
      if (!isLive) {
        logger.warn(
          { setting: name },
          `${where} has changed, but needs a restart of this server: keeping the old value`,
        )
        continue
      }
      const text = given.get(name)?.text
      if (text === undefined) this.#texts.delete(name)
      else this.#texts.set(name, text)
      logger.info({ setting: name, value: text ?? 'default' }, 'New value')
    }
    logger.info({ changed: changes.filter(({ isLive }) => isLive).length }, 'Settings reloaded')
  }
}
