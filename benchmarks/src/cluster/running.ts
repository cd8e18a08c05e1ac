// Clusters that are running. On a termination signal they are ended first, which also removes their directories.

export const running = new Set<{ end(): void }>()

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    for (const cluster of running) cluster.end()
    process.kill(process.pid, signal)
  })
}
