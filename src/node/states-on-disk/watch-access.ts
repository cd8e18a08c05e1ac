// Detects reads of an application's state machine by another part of a combined state machine. The node can't see the
// queries of a custom `disk`, so the state machine's own fields and methods are the only place where such a read can be
// detected.

/** The properties that the node itself may use at any time, for instance when an `apply` calls `node.status()`. */
const NODE_PROPERTIES = ['constructor', 'version', 'wantedVersion', 'beforePropose', 'addsData', 'disk']

/**
 * Calls `onAccess` whenever a field, getter or method of `machine` is read, and otherwise leaves these properties
 * working as before. Properties that can't be redefined are left out.
 * @returns a function that restores the original properties
 */
export function watchAccess(machine: object, onAccess: (property: string) => void): () => void {
  const restores = propertiesOf(machine).map((property) => watchProperty(machine, property, onAccess))
  return () => {
    for (const restore of restores) restore()
  }
}

function propertiesOf(machine: object): string[] {
  const names = new Set<string>()
  let holder: object | null = machine
  for (; holder !== null && holder !== Object.prototype; holder = Reflect.getPrototypeOf(holder)) {
    for (const name of Object.getOwnPropertyNames(holder)) names.add(name)
  }
  return [...names].filter((name) => !NODE_PROPERTIES.includes(name))
}

function watchProperty(machine: object, property: string, onAccess: (property: string) => void): () => void {
  const own = Object.getOwnPropertyDescriptor(machine, property)
  // `holder` keeps the original property, and has the same prototype as `machine`.
  const holder = Object.create(Reflect.getPrototypeOf(machine), own === undefined ? {} : { [property]: own }) as object
  const get = (): unknown => {
    onAccess(property)
    return Reflect.get(holder, property, machine)
  }
  const restore = (): void => {
    if (Object.getOwnPropertyDescriptor(machine, property)?.get !== get) return
    const original = Object.getOwnPropertyDescriptor(holder, property)
    if (original === undefined) Reflect.deleteProperty(machine, property)
    else Reflect.defineProperty(machine, property, original)
  }
  const set = (value: unknown): void => {
    if (own?.writable === true) return void Reflect.set(holder, property, value)
    // Setters, read-only fields and overridden methods follow the language's own rules.
    restore()
    Object.assign(machine, { [property]: value })
  }
  Reflect.defineProperty(machine, property, { get, set, configurable: true, enumerable: own?.enumerable ?? false })
  return restore
}
