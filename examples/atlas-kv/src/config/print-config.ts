// Formats the output of `helios-atlasd --print-config`: each setting with its value and source.
import { isPath } from './credential-text.js'
import { namesFile } from './flags.js'
import type { SettingValues } from './setting-values.js'
import type { Setting } from './setting.js'

/**
 * Returns aligned `name value source` lines.
 * @param derived - defaults that are computed from other settings
 */
export function configText(
  settings: readonly Setting[],
  values: SettingValues,
  derived: Readonly<Record<string, string>>,
): string {
  const rows = settings.map((setting): readonly [string, string, string] => {
    const { name, defaultNote } = setting
    if (values.has(name)) return [name, shownValue(setting, values.text(name) ?? ''), values.where(name)]
    return [name, derived[name] ?? values.text(name) ?? defaultNote ?? '', 'default']
  })
  const widths = [0, 1].map((column) => Math.max(...rows.map((row) => (row[column] ?? '').length)))
  return rows.map((row) => `${row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join('  ')}\n`).join('')
}

function shownValue(setting: Setting, text: string): string {
  if (setting.isSecret) return '(hidden)'
  return namesFile(setting) && !isPath(text) ? '(hidden: no such file)' : text
}
