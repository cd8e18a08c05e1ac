// A plain state whose records refer to each other.
import * as raft from 'helios-raft'

/** A command adds a team of three people. `isSorted` changes only the order of their keys. */
export function createPeople(
  { isSorted = false, age = 0 } = {},
  build: Pick<typeof raft, 'createStateMachine'> = raft,
) {
  return build.createStateMachine({
    initialState: { teams: new Map<string, object>() },
    apply({ teams }, team: string) {
      const people = ['ann', 'bob', 'eve'].map((name) => ({ name, age }))
      for (const [at, person] of people.entries()) {
        const mentor = people[(at + 1) % 3]
        const buddy = people[(at + 2) % 3]
        Object.assign(person, isSorted ? { buddy, mentor } : { mentor, buddy })
      }
      teams.set(team, people)
    },
  })
}
