// Reloads settings on SIGHUP: it applies those that can change at runtime and logs the others. It never stops the server: if the new
// settings are invalid, nothing changes and the log says why.
import type { Logger } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { SETTINGS } from '../config/settings.js'
import { errorText } from '../log/error-text.js'

interface SettingsReloadOptions {
  /** Those that the server was started with. */
  readonly options: AtlasOptions
  /** Reads them again. */
  readonly load: () => Promise<AtlasOptions>
  /** Puts those that can change into force, or throws and changes nothing. */
  readonly apply: (options: AtlasOptions) => void
  readonly logger: Logger
}

interface Change {
  readonly name: string
  readonly isLive: boolean
  /** Where the new value was set, or the old one if there is no new value. */
  readonly where: string
}

export class SettingsReload {
  readonly #sources: SettingsReloadOptions
  /** In force, by the name of the setting. */
  readonly #texts: Map<string, string>
  #warnings: readonly string[]
  #running: Promise<void> = Promise.resolve()

  constructor(sources: SettingsReloadOptions) {
    const { given, warnings } = sources.options
    this.#sources = sources
    this.#texts = new Map([...given].map(([name, { text }]) => [name, text]))
    this.#warnings = warnings
  }

  /** One at a time. Never rejects. */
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
      this.#take(options, changes)
    } catch (error) {
      for (const problem of errorText(error).split('\n')) logger.error({}, `The settings stay as they were: ${problem}`)
    }
  }

  #changesIn({ given }: AtlasOptions): readonly Change[] {
    return SETTINGS.flatMap(({ name, isLive, default: usual }) => {
      const next = given.get(name)
      if ((next?.text ?? usual) === (this.#texts.get(name) ?? usual)) return []
      const where = next?.where ?? this.#sources.options.given.get(name)?.where ?? `--${name}`
      // Without a default there is no value to go back to.
      return [{ name, isLive: isLive === true && (next !== undefined || usual !== undefined), where }]
    })
  }

  #take({ given, warnings }: AtlasOptions, changes: readonly Change[]): void {
    const { logger } = this.#sources
    for (const warning of warnings) if (!this.#warnings.includes(warning)) logger.warn({}, warning)
    this.#warnings = warnings
    for (const { name, isLive, where } of changes) {
      if (!isLive) {
        logger.warn({ setting: name }, `${where} has changed, but needs a restart of this server: the old value stays`)
        continue
      }
      const text = given.get(name)?.text
      if (text === undefined) this.#texts.delete(name)
      else this.#texts.set(name, text)
      logger.info({ setting: name, value: text ?? 'default' }, 'New value')
    }
    logger.info({ changed: changes.filter(({ isLive }) => isLive).length }, 'Settings read again')
  }
}
