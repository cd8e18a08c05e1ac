// Takes visits.ts to a LevelState in a running cluster. Deploy this program node by node, then call `moveToDisk`.
// Each part changes only its own state, and reads the other's.
import { type Combined, combine, createStateMachine, type PartProposers, type PlainStateMachine } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'

/** How many pages one command moves. This bounds the work of each log entry. */
const BATCH_PAGES = 500
/** Long names end a batch earlier, because a command must fit `limits.commandBytes`. */
const BATCH_CHARACTERS = 100_000
const JSON_VALUES = { valueEncoding: 'json' } as const

type MemoryCommand = string | { readonly drop: readonly string[] }
type DiskCommand = string | { readonly copy: readonly string[] }
type Memory = PlainStateMachine<{ counts: Map<string, number> }, MemoryCommand, number | null>
type Parts = { readonly memory: Memory; readonly disk: Disk }
type Proposers = PartProposers<Parts, never>

/** The state machine of visits.ts. Once the move has begun, it returns null instead of counting. */
const memory: Memory = createStateMachine({
  initialState: { counts: new Map<string, number>() },
  apply({ counts }, command: MemoryCommand) {
    if (typeof command !== 'string') {
      for (const page of command.drop) counts.delete(page)
      return null
    }
    if (disk.database('move').get('begun') !== undefined) return null
    const count = (counts.get(command) ?? 0) + 1
    counts.set(command, count)
    return count
  },
})

class Disk extends LevelState<DiskCommand, number | null> {
  protected override execute(command: DiskCommand, transaction: LevelTransaction): number | null {
    const counts = transaction.database<string, number>('counts', JSON_VALUES)
    if (typeof command !== 'string') {
      transaction.database('move').put('begun', 'yes')
      for (const page of command.copy) counts.put(page, countOf(page))
      return null
    }
    const count = countOf(command) + 1
    counts.put(command, count)
    return count
  }
}

const disk = new Disk()

export const visits: Combined<Parts> = combine({ memory, disk }, { adopt: 'memory' })

/** Returns a page's count, wherever it is. Call it inside `node.read`. */
export function countOf(page: string): number {
  return disk.database<string, number>('counts', JSON_VALUES).get(page) ?? memory.state.counts.get(page) ?? 0
}

/** Counts a visit, before, during and after the move. @param parts - `visits.through(node)`, or through a session */
export async function visit(parts: Proposers, page: string): Promise<number | null> {
  return (await parts.memory.propose(page)).result ?? (await parts.disk.propose(page)).result
}

/** Moves all counts to disk. After any error, call it again, on any node. */
export async function moveToDisk(parts: Proposers): Promise<void> {
  let pages: string[] = []
  do {
    await parts.disk.propose({ copy: pages })
    await parts.memory.propose({ drop: pages })
    pages = nextBatch()
  } while (pages.length > 0)
}

function nextBatch(): string[] {
  const pages: string[] = []
  let characters = 0
  for (const page of memory.state.counts.keys()) {
    characters += page.length
    if (pages.length === BATCH_PAGES || (pages.length > 0 && characters > BATCH_CHARACTERS)) break
    pages.push(page)
  }
  return pages
}
