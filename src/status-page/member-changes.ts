// Compares two configurations: who was added or removed, and whose vote or address changed.
import type { Configuration, Member } from '../core/types.js'
import { formatIds } from '../node/diagnosis/finding.js'

/** The changes as text; empty if only metadata differs. @param before - null if `now` is the first configuration */
export function changesBetween(before: Configuration | null, now: Configuration): string {
  if (before === null) return `The members are ${formatIds(now.members.map(({ id }) => id))}`
  const earlier = new Map(before.members.map((member) => [member.id, member]))
  const present = new Set(now.members.map(({ id }) => id))
  const changed = (has: (now: Member, before: Member | undefined) => boolean): readonly string[] =>
    now.members.filter((member) => has(member, earlier.get(member.id))).map(({ id }) => id)
  const changes: readonly (readonly [ids: readonly string[], one: string, many: string])[] = [
    [changed((_, held) => held === undefined), 'was added', 'were added'],
    [
      changed(({ suffrage }, held) => suffrage === 'voter' && held?.suffrage === 'learner'),
      'became a voter',
      'became voters',
    ],
    [
      changed(({ suffrage }, held) => suffrage === 'learner' && held?.suffrage === 'voter'),
      'is no longer a voter',
      'are no longer voters',
    ],
    [
      changed(({ address }, held) => held !== undefined && held.address !== address),
      'has a new address',
      'have new addresses',
    ],
    [before.members.filter(({ id }) => !present.has(id)).map(({ id }) => id), 'was removed', 'were removed'],
  ]
  return changes
    .filter(([ids]) => ids.length > 0)
    .map(([ids, one, many]) => `${formatIds(ids)} ${ids.length === 1 ? one : many}`)
    .join('; ')
}
