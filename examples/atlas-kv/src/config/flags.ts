// Parses command-line flags with one or two dashes: `-listen :6379`, `--listen=:6379`, and booleans (`--raft`,
// `--raft=false`, `-raft true`). Handles only names and kinds; options.ts interprets the values.
import { nearest } from '../log/nearest.js'
import { UsageError } from './usage-error.js'

export interface FlagSpec {
  readonly name: string
  readonly kind: 'value' | 'boolean'
  /** Shown by --help, e.g. `HOST:PORT`. */
  readonly placeholder?: string
  readonly help: string
  /** The flag's value is never printed. */
  readonly isSecret?: true
}

/** A subcommand's --help text and the flags that it accepts. */
export interface CommandUsage {
  readonly usage: string
  readonly flags: readonly FlagSpec[]
}

export function valueFlag(name: string, placeholder: string, help: string): FlagSpec {
  return { name, kind: 'value', placeholder, help }
}

/** Whether the flag names a file of credentials or settings, whose content may be given by mistake. */
export function namesFile({ placeholder }: FlagSpec): boolean {
  return placeholder === 'FILE'
}

/** Whether the flag's value is a secret, or may be one by mistake. */
export function mayBeSecret(spec: FlagSpec): boolean {
  return spec.isSecret === true || namesFile(spec)
}

export function booleanFlag(name: string, help: string): FlagSpec {
  return { name, kind: 'boolean', help }
}

export const VERSION_FLAG: FlagSpec = booleanFlag('version', 'print the version and exit')
export const HELP_FLAG: FlagSpec = booleanFlag('help', 'print this and exit')

/** Values by name; booleans as 'true' or 'false'. */
export type Flags = ReadonlyMap<string, string>

/** Maximum length of a value quoted in a message. */
const MAX_QUOTED_LENGTH = 80

/** Parses the flags. Throws UsageError for unknown or repeated flags, missing values and stray arguments. */
export function parseFlags(argv: readonly string[], specs: readonly FlagSpec[]): Flags {
  const flags = new Map<string, string>()
  let previous: FlagSpec | null = null
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? ''
    const match = /^--?([A-Za-z][A-Za-z0-9-]*)(?:=([\s\S]*))?$/.exec(word)
    if (match === null) throw unexpected(word, previous)
    const name = match[1] === 'h' ? HELP_FLAG.name : (match[1] ?? '')
    const spec = specs.find((candidate) => candidate.name === name)
    if (spec === undefined) throw unknownFlag(name, specs)
    if (flags.has(name)) throw new UsageError(`--${name} is given twice: keep one of them`)
    const next = argv[at + 1]
    const taken = match[2] === undefined && takesNext(spec, next)
    if (taken) at += 1
    flags.set(name, checked(spec, match[2] ?? (taken ? next : undefined)))
    previous = spec
  }
  return flags
}

/** Returns the environment variable for a setting, such as `ATLAS_DATA_DIR` for `data-dir`. */
export function variableOf(name: string): string {
  return `ATLAS_${name.toUpperCase().replaceAll('-', '_')}`
}

/** Returns a warning for each `ATLAS_` variable that matches no setting. Another product may use it. */
export function unknownVariables(
  specs: readonly FlagSpec[],
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  const names = specs.map(({ name }) => variableOf(name))
  return Object.keys(environment).flatMap((name) => {
    // Kubernetes injects ATLAS_PORT and similar variables for a service named atlas.
    if (!name.startsWith('ATLAS_') || names.includes(name) || /_(PORT|SERVICE)(_|$)/.test(name)) return []
    const meant = nearest(name, names)
    return [
      `${quote(name)} in the environment sets nothing: ${meant === null ? 'see --help' : `did you mean ${meant}?`}`,
    ]
  })
}

function takesNext(spec: FlagSpec, next: string | undefined): boolean {
  if (next === undefined) return false
  return spec.kind === 'boolean' ? parseBoolean(next) !== null : !next.startsWith('-')
}

function checked(spec: FlagSpec, value: string | undefined): string {
  if (spec.kind === 'value') {
    if (value !== undefined && value !== '') return value
    throw new UsageError(`--${spec.name} needs a value: --${spec.name} ${spec.placeholder ?? 'VALUE'}`)
  }
  if (value === undefined) return 'true'
  const isOn = parseBoolean(value)
  if (isOn === null) throw new UsageError(`--${spec.name}=${quote(value)} is neither true nor false`)
  return String(isOn)
}

/** Parses the common spellings of a boolean. Returns null for any other text. */
export function parseBoolean(text: string): boolean | null {
  if (/^(true|yes|on|1)$/i.test(text)) return true
  return /^(false|no|off|0)$/i.test(text) ? false : null
}

/**
 * Builds the error for a stray argument.
 * @param previous - the preceding flag; the argument may be part of its unquoted value, which must not be printed if
 * secret
 */
function unexpected(word: string, previous: FlagSpec | null): UsageError {
  if (previous !== null && mayBeSecret(previous)) {
    return new UsageError(`unexpected argument after --${previous.name}: put a value with spaces in quotes`)
  }
  return new UsageError(`unexpected argument ${quote(word)}: every setting is a flag (see --help)`)
}

function unknownFlag(name: string, specs: readonly FlagSpec[]): UsageError {
  const meant = nearest(
    name,
    specs.map((spec) => spec.name),
  )
  const hint = meant === null ? 'see --help for the flags' : `did you mean --${meant}?`
  return new UsageError(`unknown flag --${name}: ${hint}`)
}

/** Quotes and truncates a value for a one-line message. */
export function quote(value: string): string {
  return JSON.stringify(value.length > MAX_QUOTED_LENGTH ? `${value.slice(0, MAX_QUOTED_LENGTH)}…` : value)
}

/** Returns whether help was requested. For programs with few or no flags. */
export function wantsHelp(args: readonly string[]): boolean {
  return args.some((word) => /^--?(help|h)$/.test(word))
}
