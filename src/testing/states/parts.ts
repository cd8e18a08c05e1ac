// Finds the state machines that the user wrote inside one that `combine` made.

/**
 * Returns the parts that aren't combined themselves, by their path, such as `shop/orders`. A state machine that isn't
 * combined is its own only part, with the path ''.
 */
export function partsByPath(machine: object, path = ''): ReadonlyMap<string, object> {
  const { parts, through } = machine as { parts?: Record<string, object>; through?: unknown }
  if (typeof through !== 'function' || parts === undefined) return new Map([[path, machine]])
  const prefix = path === '' ? '' : `${path}/`
  return new Map(Object.entries(parts).flatMap(([name, part]) => [...partsByPath(part, prefix + name)]))
}

/** Returns what a message calls the part with this path. */
export function nameOfPart(path: string): string {
  return path === '' ? 'the state machine' : `the part '${path}'`
}
