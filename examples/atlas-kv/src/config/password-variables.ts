// Refuses to run without a password if the environment shows that one was meant: its variable is empty or misspelt. If
// there is a password, such a mistake lets no client in, and is only a warning. Messages never include a value. Pure.
import { editDistance } from '../log/nearest.js'
import { quote, variableOf } from './flags.js'
import { PASSWORD_SETTINGS } from './password-options.js'
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'

const PREFIX = 'ATLAS_'
const VARIABLES = PASSWORD_SETTINGS.map(({ name }) => variableOf(name))
/** A misspelling has at most one typo in this many letters. Other products use ATLAS_ too, as in ATLAS_USER_ROLE. */
const LETTERS_PER_TYPO = 5

/** Throws UsageError. */
export function checkPasswordVariables(
  values: SettingValues,
  environment: Readonly<Record<string, string | undefined>>,
): void {
  if (PASSWORD_SETTINGS.some(({ name }) => values.has(name))) return
  // `passwordSourcesOf` refuses an empty password itself.
  const fileSettings = PASSWORD_SETTINGS.filter(({ isSecret }) => !isSecret)
  const [empty] = fileSettings.flatMap(({ name }) => values.emptyMentions(name))
  if (empty !== undefined) {
    throw new UsageError(`${empty} is set but empty, so there is no password: give it a file, or unset it`)
  }
  for (const name of Object.keys(environment)) {
    const meant = misspeltVariable(name)
    if (meant === null) continue
    throw new UsageError(
      `${quote(name)} in the environment sets nothing, so there is no password: rename it to ${meant}, or unset it`,
    )
  }
}

/** Returns the password variable of which `name` is a misspelling, or null if there is none. */
function misspeltVariable(name: string): string | null {
  if (!name.toUpperCase().startsWith(PREFIX) || VARIABLES.includes(name)) return null
  const letters = lettersOf(name).replace('PASSWORD', 'PASS').replace(/PATH$/, 'FILE')
  const meant = VARIABLES.find((variable) => {
    const correct = lettersOf(variable)
    return editDistance(letters, correct) <= correct.length / LETTERS_PER_TYPO
  })
  return meant ?? null
}

function lettersOf(variable: string): string {
  return variable
    .slice(PREFIX.length)
    .toUpperCase()
    .replaceAll(/[^A-Z]/g, '')
}
