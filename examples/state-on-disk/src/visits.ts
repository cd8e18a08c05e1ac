// The program before its move to disk: one state machine in memory, which counts the visits of each page.
import { createStateMachine, type PlainStateMachine } from 'helios-raft'

export const visits: PlainStateMachine<{ counts: Map<string, number> }, string, number> = createStateMachine({
  initialState: { counts: new Map<string, number>() },
  apply({ counts }, page: string) {
    const count = (counts.get(page) ?? 0) + 1
    counts.set(page, count)
    return count
  },
})
