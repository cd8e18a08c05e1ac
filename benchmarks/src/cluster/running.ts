// The running clusters. On SIGINT or SIGTERM they are killed before this process exits, which also removes their
// directories.

export const running = new Set<{ end(): void }>()

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    for (const cluster of running) cluster.end()
    process.kill(process.pid, signal)
  })
}
