// Polling helper for tests of child processes, which don't signal when they are ready.

/** Polls until `holds` returns true or the test times out. An error, such as a refused connection, counts as false. */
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
