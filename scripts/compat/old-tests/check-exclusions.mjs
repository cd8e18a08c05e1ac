// Checks that every exclusion is justified by an upgrade step, and still excludes something.

const BOLD_TITLE = /\*\*(.+?)\.?\*\*/g

/**
 * Returns a description of each fault.
 * @param changelog - the text of CHANGELOG.md
 * @param sources - maps the path of each selected test file to its text
 */
export function faultsOf(exclusions, { changelog, sources }) {
  // The steps of later sections are from older releases, so the previous release's programs have taken them.
  const newestSteps = changelog.split(/^## /m).find((section) => section.startsWith('Upgrade from ')) ?? ''
  const steps = Array.from(newestSteps.replaceAll('`', '').matchAll(BOLD_TITLE), ([, title]) => title)
  const faults = []
  for (const { step, file, titles } of exclusions) {
    if (!steps.includes(step)) {
      faults.push(
        `The newest upgrade in CHANGELOG.md has no step with the bold title "${step}". Add it, or keep ${file} passing.`,
      )
    }
    for (const title of titles.filter((each) => !sources.get(file)?.includes(each))) {
      faults.push(`No selected test in ${file} has the title "${title}". Correct or remove the exclusion.`)
    }
  }
  return faults
}
