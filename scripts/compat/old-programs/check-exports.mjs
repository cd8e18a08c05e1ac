// Checks a release's exports against today's, allowing only the listed differences.
//
// An accepted difference is an edit of the release's declarations, not a filter on the compiler's messages. The
// compiler reports only a type's first difference, so a filter would also hide every later one.
import { exportComparison } from './compare-exports.mjs'

/**
 * Returns how many exports were checked, and one message per failure.
 * @param folders - the built packages, as `{ release, today }`
 * @param accepted - entries in the form of accepted-differences.mjs
 * @param upgradeSteps - the text of the page that must contain each entry's step
 */
export function checkExports(folders, { accepted, upgradeSteps }) {
  const { exportCount, compare } = exportComparison(folders)
  const edits = accepted.flatMap(({ name, edits }) => edits.map((edit) => ({ name, ...edit })))
  const applied = new Set()
  const applyEdits = (file, original) =>
    edits.reduce((text, edit) => {
      if (edit.file !== file || text.split(edit.from).length !== 2) return text
      applied.add(edit)
      return text.replace(edit.from, () => edit.to)
    }, original)

  const differences = compare({ edit: applyEdits })
  const unedited = accepted.length === 0 ? [] : compare({ names: accepted.map(({ name }) => name) })
  const failures = [
    ...differences.map(({ entryPoint, name, cause }) => `${name} of '${entryPoint}': ${cause}`),
    ...edits
      .filter((edit) => !applied.has(edit))
      .map(({ name, file, from }) => `The accepted difference of ${name} needs exactly one "${from}" in ${file}.`),
    ...accepted
      .filter(({ name }) => !unedited.some((difference) => difference.name === name))
      .map(({ name }) => `The accepted difference of ${name} is stale: the export is compatible. Remove the entry.`),
    ...accepted
      .filter(({ step }) => !step || !upgradeSteps.includes(step))
      .map(({ name, step }) => `The accepted difference of ${name} lacks its upgrade step in the docs: "${step}"`),
  ]
  return { exportCount, failures }
}
