// Switches between the mutants that StrykerJS has written into the sources. Stryker's own switch looks up properties at each
// expression, which makes the tests forty times slower. This switch only compares numbers.

/** The id of the active mutant, or -1 for none. */
export let active = -1
let hits = 0
let limit = Number.POSITIVE_INFINITY

/** Activates a mutant. After `hitLimit` executions of its code, it counts as an endless loop. */
export function activate(id, hitLimit) {
  active = Number(id)
  hits = 0
  limit = hitLimit ?? Number.POSITIVE_INFINITY
}

export function deactivate() {
  active = -1
}

export const isEndless = () => hits > limit

/** Counts an execution of the active mutant's code. */
export function hit() {
  if (++hits > limit) throw new Error(`the mutated code ran ${hits} times, which counts as an endless loop`)
  return true
}

/** Whether coverage is being recorded. */
export let counts = false
let runs = new Map()

export function count() {
  counts = true
}

export function cover(...ids) {
  for (const id of ids) runs.set(id, (runs.get(id) ?? 0) + 1)
}

/** Stops recording coverage, and returns how often each mutant's code ran since the previous call. */
export function counted() {
  const found = Object.fromEntries(runs)
  counts = false
  runs = new Map()
  return found
}

/** Maps each mutant's id to the name of its file, without the extension. */
export const places = new Map()

/** Returns the source of `file`, with Stryker's switch replaced by this module's. */
export function withSwitch(source, file) {
  for (const [, id] of source.matchAll(/stryMutAct_\w+\("(\d+)"\)/g)) places.set(id, file)
  const switched = source
    .replaceAll(/stryMutAct_\w+\("(\d+)"\)/g, '(active_ === $1 && hit_())')
    .replaceAll(/stryCov_\w+\(("[^)]+")\)/g, (_, ids) => `(counts_ && cover_(${ids.replaceAll('"', '')}))`)
  if (switched === source) return source
  return `${switched}\nimport { active as active_, hit as hit_, counts as counts_, cover as cover_ } from '${import.meta.url}'\n`
}
