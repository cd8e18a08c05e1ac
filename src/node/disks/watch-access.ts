// Notices uses of an application's state machine from outside. The node can't see the queries of a custom `disk`, so
// the state machine's own fields and methods are the only place where another part's read shows.

/** The members that the node itself may use at any time, for instance when an `apply` calls `node.status()`. */
const NODE_MEMBERS = ['constructor', 'version', 'wantedVersion', 'beforePropose', 'addsData', 'disk']

/**
 * Calls `onAccess` whenever a field, getter or method of `machine` is read, and otherwise leaves them working as before.
 * Members that can't be redefined are left out.
 * @returns a function that puts the original members back
 */
export function watchAccess(machine: object, onAccess: (member: string) => void): () => void {
  const restores = membersOf(machine).map((member) => watchMember(machine, member, onAccess))
  return () => {
    for (const restore of restores) restore()
  }
}

function membersOf(machine: object): string[] {
  const names = new Set<string>()
  let holder: object | null = machine
  for (; holder !== null && holder !== Object.prototype; holder = Reflect.getPrototypeOf(holder))
    for (const name of Object.getOwnPropertyNames(holder)) names.add(name)
  return [...names].filter((name) => !NODE_MEMBERS.includes(name))
}

function watchMember(machine: object, member: string, onAccess: (member: string) => void): () => void {
  const own = Object.getOwnPropertyDescriptor(machine, member)
  // Takes over the member, and inherits what `machine` inherits.
  const holder = Object.create(Reflect.getPrototypeOf(machine), own === undefined ? {} : { [member]: own }) as object
  const get = (): unknown => {
    onAccess(member)
    return Reflect.get(holder, member, machine)
  }
  const restore = (): void => {
    if (Object.getOwnPropertyDescriptor(machine, member)?.get !== get) return
    const original = Object.getOwnPropertyDescriptor(holder, member)
    if (original === undefined) Reflect.deleteProperty(machine, member)
    else Reflect.defineProperty(machine, member, original)
  }
  const set = (value: unknown): void => {
    if (own?.writable === true) return void Reflect.set(holder, member, value)
    // Setters, read-only fields and overridden methods follow the language's own rules.
    restore()
    Object.assign(machine, { [member]: value })
  }
  Reflect.defineProperty(machine, member, { get, set, configurable: true, enumerable: own?.enumerable ?? false })
  return restore
}
