/** Wraps a Map as libraries for reactive state do: each method of the proxy calls that of the Map. */
export function behindProxy<Key, Value>(map: Map<Key, Value>): Map<Key, Value> {
  return new Proxy(map, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name)
      return typeof member === 'function' && name !== 'constructor' ? member.bind(target) : member
    },
  })
}
