// The small records of the benchmarks that measure a state from `createStateMachine`.

/** Each record is two objects: itself and its tags. */
export function createUsers(recordCount: number): Map<string, object> {
  const users = new Map<string, object>()
  for (let at = 0; at < recordCount; at += 1) {
    users.set(`user-${at}`, { email: `user-${at}@example.com`, balance: at * 1.5, tags: ['a', 'b'] })
  }
  return users
}
