// Keeps an ephemeral key set while this process runs. The key expires if the process is cut off, so it is set again.
export async function showPresence(map, key, value, signal) {
  const changes = map.watch({ prefix: key, signal })
  await map.set(key, value, { ephemeral: true })
  for await (const change of changes) if (!map.has(key)) await map.set(key, value, { ephemeral: true })
}
