// Keeps a local `Map` equal to a replicated map, also when the watcher falls so far behind that it gets a `reset`.
export async function follow(map, copy, signal) {
  for await (const change of map.watch({ from: 0, signal })) {
    if (change.type === 'reset') {
      copy.clear()
      for (const [key, value] of change.entries) copy.set(key, value)
    } else if (change.type === 'set') copy.set(change.key, change.value)
    else copy.delete(change.key)
  }
}
