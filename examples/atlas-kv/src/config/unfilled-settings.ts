// Notices settings that a template or a shell never filled in. These are warnings, because the value may be intended.
// They never include a value. Pure.
import type { GivenValue, SettingValues } from './setting-values.js'
import type { Setting } from './setting.js'

/** `${NAME}`, Kubernetes' `$(NAME)`, or a leading `~` for the home directory. */
const UNEXPANDED = /\$\{[^}]*\}|\$\(\w+\)|^~([/\\]|$)/

/** Returns a warning for each empty security setting whose sibling is unset, and for each value that wasn't expanded. */
export function unfilledWarnings(settings: readonly Setting[], values: SettingValues): readonly string[] {
  const emptySources = settings
    .filter(isAboutSecurity)
    .filter(({ name }) => !values.all().has(siblingOf(name)))
    .flatMap(({ name }) => values.emptyMentions(name))
  // A secret may contain such characters by chance, and a real placeholder in one is refused.
  const plainValues = settings.filter(({ isSecret }) => !isSecret).flatMap(({ name }) => values.all().get(name) ?? [])
  return [
    ...emptySources.map((where) => `${where} is set but empty, so it is ignored: give it a value, or unset it`),
    ...unexpandedWarnings(plainValues),
  ]
}

/** Returns a warning for each value that wasn't expanded. */
export function unexpandedWarnings(values: readonly Pick<GivenValue, 'text' | 'where'>[]): readonly string[] {
  return values
    .filter(({ text }) => UNEXPANDED.test(text))
    .map(
      ({ where }) => `${where} has an unexpanded \${…}, $(…) or ~/, which is used literally: write the value in full`,
    )
}

/** Returns the other way to give the same secret: `requirepass-file` for `requirepass`, and the reverse. */
function siblingOf(name: string): string {
  return name.endsWith('-file') ? name.slice(0, -'-file'.length) : `${name}-file`
}

function isAboutSecurity({ keys = [] }: Setting): boolean {
  return keys.some((key) => key.startsWith('security.'))
}
