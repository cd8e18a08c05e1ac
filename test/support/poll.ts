// For tests with processes, which tell nobody when they are ready.

/** Asks again until it holds; the test's own deadline ends it. A refused connection is a no. */
export async function poll(holds: () => Promise<boolean>): Promise<void> {
  for (;;) {
    try {
      if (await holds()) return
    } catch {
      // Not up yet.
    }
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
}
