// The type of a helios-atlasd setting, and helpers for defining one. The settings table is in settings.ts.
import type { FlagSpec } from './flags.js'

export interface Setting extends FlagSpec {
  /** Default value as text. Without a default, the setting is unset unless given. */
  readonly default?: string
  /** Description shown to users instead of the default value. */
  readonly defaultNote?: string
  /** An alternative environment variable. The setting's own variable takes precedence. */
  readonly otherVariable?: string
  /**
   * Configuration file keys in addition to `atlas.data_dir` for `--data-dir`. The docs show the first. A key that begins with `raft.` may
   * also appear under `atlas`; each `--raft-…` flag implicitly has one.
   */
  readonly keys?: readonly string[]
  /** Whether the setting is reloaded on SIGHUP. Other settings need a restart. */
  readonly isLive?: true
  /** Whether a configuration file may give the value as a list, which is joined with commas. */
  readonly isList?: true
}

/**
 * Defines a setting.
 * @param placeholder - the value placeholder shown by --help; null for a boolean setting
 */
export function setting(
  name: string,
  placeholder: string | null,
  help: string,
  more: Partial<Omit<Setting, 'name' | 'kind'>> = {},
): Setting {
  return placeholder === null
    ? { name, kind: 'boolean', help, ...more }
    : { name, kind: 'value', placeholder, help, ...more }
}

/** Returns the setting with a key in the `security` section, which both file layouts allow. */
export function inSecurity(row: Setting): Setting {
  return { ...row, keys: [`security.${row.name.replaceAll('-', '_')}`] }
}

/** Every configuration key for a setting, the preferred one first. */
export function keysOf({ name, keys = [] }: Setting): readonly string[] {
  const own = name.replaceAll('-', '_')
  const inRaft = name.startsWith('raft-') ? [`raft.${own.slice('raft_'.length)}`] : []
  const all = [...keys, ...inRaft].flatMap((key) => (key.startsWith('raft.') ? [`atlas.${key}`, key] : [key]))
  // `atlas.raft` is a section, so it cannot also be the key for --raft.
  return [...new Set(name === 'raft' ? all : [...all, `atlas.${own}`])]
}
