// The releases of two services that count the visits of pages. Each has a `stateMachine`, `countOf(page)`, and
// `visit(page, proposers)`, where `proposers.first` and `proposers.second` take the first and second command of a visit.
import { combine, createStateMachine } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'

const RECIPE = '../../../examples/state-on-disk/dist'
const JSON_VALUES = { valueEncoding: 'json' }

export const RELEASES = {
  plain: () => alone(countsInMemory({ version: 1 })),
  changedRule: () => alone(countsInMemory({ version: 2 })),
  secondPart() {
    const memory = countsInMemory({ version: 2 })
    return {
      ...alone(memory),
      stateMachine: combine({ memory, notes: notesOf() }, { adopt: 'memory', adoptedVersion: 2 }),
      visit: async (page, { first }) => (await first.propose({ part: 'memory', command: page })).result,
    }
  },
  onDisk,

  recipeBefore: async () => alone((await import(`${RECIPE}/visits.js`)).visits),
  async recipeAfter() {
    const { visits, countOf, visit, moveToDisk } = await import(`${RECIPE}/visits-on-disk.js`)
    return {
      stateMachine: visits,
      memory: visits.parts.memory,
      countOf,
      visit: (page, { first, second }) =>
        visit({ memory: visits.through(first).memory, disk: visits.through(second).disk }, page),
      move: (node) => moveToDisk(visits.through(node)),
    }
  },
}

function alone(memory) {
  return {
    stateMachine: memory,
    memory,
    countOf: (page) => memory.state.counts.get(page) ?? 0,
    visit: async (page, { first }) => (await first.propose(page)).result,
  }
}

/** Version 2 awards a bonus for each visit. */
function countsInMemory({ version, hasMoved = () => false }) {
  return createStateMachine({
    initialState: { counts: new Map(), bonus: 0 },
    version,
    apply(state, command, context) {
      if (typeof command !== 'string') return void state.counts.clear()
      if (hasMoved()) return null
      if (context.version >= 2) state.bonus += 1
      state.counts.set(command, (state.counts.get(command) ?? 0) + 1)
      return state.counts.get(command)
    },
    digest: ({ counts, bonus }) => `${counts.size} ${bonus}`,
  })
}

function notesOf() {
  return createStateMachine({ initialState: { texts: [] }, apply: ({ texts }, text) => texts.push(text) })
}

function onDisk() {
  const hasMoved = () => disk.database('move').get('begun') !== undefined
  const memory = countsInMemory({ version: 2, hasMoved })
  const countOf = (page) => disk.database('counts', JSON_VALUES).get(page) ?? memory.state.counts.get(page) ?? 0
  const disk = new (class extends LevelState {
    execute(command, transaction) {
      const counts = transaction.database('counts', JSON_VALUES)
      if (typeof command === 'string') {
        counts.put(command, countOf(command) + 1)
        return counts.get(command)
      }
      transaction.database('move').put('begun', 'yes')
      for (const page of memory.state.counts.keys()) counts.put(page, countOf(page))
    }
  })()
  return {
    stateMachine: combine({ memory, notes: notesOf(), disk }, { adopt: 'memory', adoptedVersion: 2 }),
    memory,
    countOf,
    visit: async (command, { first, second }) =>
      (await first.propose({ part: 'memory', command })).result ??
      (await second.propose({ part: 'disk', command })).result,
    async move(node) {
      await node.propose({ part: 'disk', command: { copy: true } })
      await node.propose({ part: 'memory', command: { clear: true } })
    },
  }
}
