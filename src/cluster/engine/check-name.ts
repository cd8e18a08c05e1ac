// Validates the names of locks, roles, jobs and maps. A name is written to the log each time it is used.
import { refuse, show } from '../../base/option-checks.js'

export const MAX_NAME_LENGTH = 1_024

/** @param what - the kind of thing being named. @throws RaftError RAFT_INVALID_OPTION */
export function checkName(what: string, name: unknown): string {
  if (typeof name !== 'string') return refuse(`${what} is ${show(name)}: use a string`)
  if (name.length === 0 || name.length > MAX_NAME_LENGTH || !name.isWellFormed()) {
    refuse(`${what} has ${name.length} characters: use 1 to ${MAX_NAME_LENGTH}, with no lone surrogates`)
  }
  return name
}
