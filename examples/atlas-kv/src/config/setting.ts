// What a setting of helios-atlasd is, and how its row is written. settings.ts has the rows.
import type { FlagSpec } from './flags.js'

export interface Setting extends FlagSpec {
  /** As text. Without one the setting is only there when it is given. */
  readonly default?: string
  /** Shown to people in place of the default. */
  readonly defaultNote?: string
  /** An alternative variable. The setting's own variable takes precedence. */
  readonly otherVariable?: string
  /**
   * Configuration file keys in addition to `atlas.data_dir` for `--data-dir`. The docs show the first. A key that begins with `raft.` may
   * also appear under `atlas`; each `--raft-…` flag implicitly has one.
   */
  readonly keys?: readonly string[]
  /** Reloaded on SIGHUP; other settings need a restart. */
  readonly isLive?: true
  /** In a file it may be a list, which is joined by commas. */
  readonly isList?: true
}

/** A row. @param placeholder - what --help shows for the value; null for a setting that is true or false */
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

/** The same row, with a place in the section `security`, which a file of either shape may have. */
export function inSecurity(row: Setting): Setting {
  return { ...row, keys: [`security.${row.name.replaceAll('-', '_')}`] }
}

/** Every configuration key for a setting, the preferred one first. */
export function keysOf({ name, keys = [] }: Setting): readonly string[] {
  const own = name.replaceAll('-', '_')
  const inRaft = name.startsWith('raft-') ? [`raft.${own.slice('raft_'.length)}`] : []
  const all = [...keys, ...inRaft].flatMap((key) => (key.startsWith('raft.') ? [`atlas.${key}`, key] : [key]))
  // `atlas.raft` is a section.
  return [...new Set(name === 'raft' ? all : [...all, `atlas.${own}`])]
}
