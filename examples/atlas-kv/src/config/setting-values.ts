// Tracks the value and source of each setting. The precedence is flag, environment variable, file, default. Values are
// parsed here, so that each error names its source and all errors are reported together.
import { type Flags, parseBoolean, quote, variableOf } from './flags.js'
import type { Setting } from './setting.js'
import { UsageError } from './usage-error.js'

type Environment = Readonly<Record<string, string | undefined>>

type Source = 'flag' | 'environment' | 'file' | 'default'

export interface GivenValue {
  readonly text: string
  /** The source as shown in messages: `--listen`, `ATLAS_LISTEN` or `atlas.listen (node1.yaml:3:11)`. */
  readonly where: string
  readonly source: Source
}

interface SettingSources {
  readonly settings: readonly Setting[]
  readonly flags: Flags
  readonly environment: Environment
  /** The configuration file's values by setting name, and its parse errors. */
  readonly file: {
    readonly values: ReadonlyMap<string, { readonly text: string; readonly where: string }>
    readonly problems: readonly string[]
  } | null
}

export class SettingValues {
  readonly #settings: ReadonlyMap<string, Setting>
  readonly #given = new Map<string, GivenValue>()
  readonly #sources: SettingSources
  readonly #problems: Set<string>

  constructor(sources: SettingSources) {
    this.#sources = sources
    this.#settings = new Map(sources.settings.map((setting) => [setting.name, setting]))
    this.#problems = new Set(sources.file?.problems)
    for (const setting of sources.settings) {
      const value = this.#find(setting)
      if (value !== undefined) this.#given.set(setting.name, value)
    }
  }

  /** Returns whether the setting was given explicitly. */
  has(name: string): boolean {
    return this.#given.has(name)
  }

  /** Returns the raw value or the default; undefined if there is neither. */
  text(name: string): string | undefined {
    return this.#given.get(name)?.text ?? this.#setting(name).default
  }

  /** Returns whether a boolean setting is true. */
  isOn(name: string): boolean {
    return this.text(name) === 'true'
  }

  /** Returns the source of the value for use in messages, or the flag name if it is unset. */
  where(name: string): string {
    return this.#given.get(name)?.where ?? `--${name}`
  }

  sourceOf(name: string): Source {
    return this.#given.get(name)?.source ?? 'default'
  }

  /** Returns the sources that mention the setting, even with an empty value, as a template may leave it. */
  mentions(name: string): readonly string[] {
    const { flags, environment, file } = this.#sources
    if (flags.has(name)) return [`--${name}`]
    const variables = variablesOf(this.#setting(name)).filter((variable) => environment[variable] !== undefined)
    const inFile = file?.values.get(name)
    return inFile === undefined ? variables : [...variables, inFile.where]
  }

  /** Returns the sources that mention the setting with an empty value. */
  emptyMentions(name: string): readonly string[] {
    const { environment, file } = this.#sources
    const variables = variablesOf(this.#setting(name)).filter((variable) => environment[variable]?.trim() === '')
    const inFile = file?.values.get(name)
    return inFile?.text === '' ? [...variables, inFile.where] : variables
  }

  /** Returns whether the setting was given on the command line, where other users can see it. */
  isFlag(name: string): boolean {
    return this.#sources.flags.has(name)
  }

  /** Sets a value derived from the configuration file, unless the setting is already given. */
  supply(name: string, text: string, where: string): void {
    if (!this.#given.has(name)) this.#given.set(name, { text, where, source: 'file' })
  }

  /**
   * Transforms a default or a value from the file. Values from flags and environment variables are left unchanged.
   * @param where - the source to report for an adjusted default
   */
  adjust(name: string, change: (text: string) => string, where: string = ''): void {
    const given = this.#given.get(name)
    const text = this.text(name)
    if (text === undefined || given?.source === 'flag' || given?.source === 'environment') return
    const next = change(text)
    if (next !== text) this.#given.set(name, { text: next, where: given?.where ?? where, source: 'file' })
  }

  /** Parses a setting that has a default. For an invalid value, records the problem and returns the default. */
  read<T>(name: string, parse: (text: string, where: string) => T): T {
    const { default: usual } = this.#setting(name)
    if (usual === undefined) throw new Error(`the setting ${name} has no default`)
    const given = this.#given.get(name)
    if (given === undefined) return parse(usual, `--${name}`)
    return this.attempt(
      () => parse(given.text, given.where),
      () => parse(usual, `--${name}`),
    )
  }

  /** Parses a setting that has no default. Returns null if it is unset or invalid. */
  readGiven<T>(name: string, parse: (text: string, where: string) => T): T | null {
    const given = this.#given.get(name)
    if (given === undefined) return null
    return this.attempt<T | null>(
      () => parse(given.text, given.where),
      () => null,
    )
  }

  /** Returns the result of `make`. On a UsageError, records the problem and returns the result of `otherwise`. */
  attempt<T>(make: () => T, otherwise: () => T): T {
    try {
      return make()
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.#problems.add(error.message)
      return otherwise()
    }
  }

  /** The values that were given explicitly, without defaults. */
  all(): ReadonlyMap<string, GivenValue> {
    return this.#given
  }

  /** Throws a UsageError that lists the recorded problems, one per line, if there are any. */
  throwProblems(): void {
    if (this.#problems.size > 0) throw new UsageError([...this.#problems].join('\n'))
  }

  #find(setting: Setting): GivenValue | undefined {
    const { name } = setting
    const { flags, environment, file } = this.#sources
    const flag = flags.get(name)
    if (flag !== undefined) return { text: flag, where: `--${name}`, source: 'flag' }
    for (const where of variablesOf(setting)) {
      const text = environment[where]?.trim() ?? ''
      if (text !== '') return this.#checked(setting, { text, where, source: 'environment' })
    }
    const inFile = file?.values.get(name)
    return inFile === undefined || inFile.text === ''
      ? undefined
      : this.#checked(setting, { ...inFile, source: 'file' })
  }

  #checked(setting: Setting, value: GivenValue): GivenValue | undefined {
    if (setting.kind === 'value') return value
    const isOn = parseBoolean(value.text)
    if (isOn !== null) return { ...value, text: String(isOn) }
    const is = value.source === 'file' ? ' is ' : '='
    this.#problems.add(
      `${value.where}${is}${quote(value.text)}${is === '=' ? ' is' : ', but that is'} neither true nor false`,
    )
    return undefined
  }

  #setting(name: string): Setting {
    const setting = this.#settings.get(name)
    if (setting === undefined) throw new Error(`there is no setting ${name}`)
    return setting
  }
}

function variablesOf({ name, otherVariable }: Setting): readonly string[] {
  return otherVariable === undefined ? [variableOf(name)] : [variableOf(name), otherVariable]
}
