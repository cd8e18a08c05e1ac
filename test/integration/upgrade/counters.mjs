// A state machine that counts how often each key was proposed. One implementation is in memory and uses only the
// earliest release's API; the other keeps its state on disk. Their snapshots have the same format.

/** @typedef {import('helios-raft').StateMachine<string, number> & { counts(): Map<string, number> }} Counters */

/** @returns {Counters} */
export function countersInMemory() {
  let counts = new Map()
  return {
    counts: () => counts,
    apply: (key) => increment(counts, key),
    async *snapshot() {
      yield encode(counts)
    },
    async restore(chunks) {
      counts = await decode(chunks)
    },
  }
}

/** @returns {Promise<Counters>} */
export async function countersOnDisk() {
  // Import the current release lazily, so that a process that runs an earlier release never loads it.
  const { LevelState } = await import('../../../dist/abstract-level/index.js')
  class StoredCounts extends LevelState {
    execute(counts, transaction) {
      transaction.database('counters').put('counts', JSON.stringify([...counts]))
    }
  }
  // Use LevelState only for storage, with custom snapshots, because the earlier release can't read a LevelState's
  // snapshots.
  const state = new StoredCounts()
  const counts = () => new Map(JSON.parse(state.database('counters').get('counts') ?? '[]'))
  return {
    counts,
    disk: state.disk,
    apply(key, context) {
      const changed = counts()
      const count = increment(changed, key)
      state.apply(changed, context)
      return count
    },
    async *snapshot() {
      yield encode(counts())
    },
    async restore(chunks, { lastIncludedIndex }) {
      state.apply(await decode(chunks), { index: lastIncludedIndex })
    },
  }
}

function increment(counts, key) {
  const count = (counts.get(key) ?? 0) + 1
  counts.set(key, count)
  return count
}

function encode(counts) {
  return new TextEncoder().encode(JSON.stringify([...counts]))
}

async function decode(chunks) {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true })
  return new Map(JSON.parse(text))
}
