// `cluster.write`: collects map changes and new jobs, and proposes them as one entry.
import { RaftError } from '../base/errors.js'
import { isThenable } from '../base/promises.js'
import { checkFunction, refuse } from '../base/option-checks.js'
import { withCallContext } from './engine/call-errors.js'
import { deleteCommandOf, fullError as mapsFullError, setCommandOf } from './maps/checks.js'
import { checkName } from './engine/check-name.js'
import { checkNoOptions } from './engine/check-no-options.js'
import { addCommandOf } from './queues/checks.js'
import { fullError as queuesFullError } from './queues/full-error.js'
import type { ClusterQueues } from './queues/cluster-queues.js'
import type { AddedJob } from './queues/types.js'
import type { MapCommand } from './state/maps/maps.js'
import type { AddCommand } from './state/queues/commands.js'
import { idOf } from './state/queues/job.js'
import type { Writes } from './types.js'

/** Maximum number of changes and jobs per write. Their total size is bounded by the node's `limits.commandBytes`. */
const MAX_PARTS = 1_000

export async function write(
  queues: ClusterQueues,
  collect: (writes: Writes) => void,
): Promise<readonly AddedJob<unknown>[] | null> {
  checkFunction('the argument of write', collect, '(writes) => { writes.map(name).set(…); writes.queue(name).add(…) }')
  const parts = collected(collect)
  try {
    return await proposeWrite(queues, parts)
  } catch (error) {
    throw withCallContext('write', error)
  }
}

/** Proposes a `cluster.write`. Resolves with the added jobs, or with null if a key's version didn't match. */
export async function proposeWrite(
  queues: ClusterQueues,
  { changes, jobs }: { readonly changes: readonly MapCommand[]; readonly jobs: readonly AddCommand[] },
): Promise<readonly AddedJob<unknown>[] | null> {
  const answer = await queues.link.propose('writes', { type: 'write', changes, jobs })
  if (answer.type === 'other') return null
  if (answer.type === 'mapsFull') throw mapsFullError(answer.limit)
  if (answer.type === 'queuesFull') throw queuesFullError(answer.limit, queues.link.engine.state)
  return answer.jobs.map(([number, isNew], at) => {
    const { queue, id = idOf(number) } = jobs[at] as AddCommand
    return queues.addedOf({ queue, id, number }, isNew)
  })
}

function collected(collect: (writes: Writes) => unknown): { changes: MapCommand[]; jobs: AddCommand[] } {
  const changes = new Map<string, MapCommand>()
  const jobs: AddCommand[] = []
  let hasReturned = false
  const checkCanAdd = (): void => {
    if (hasReturned) {
      refuse('the function of write has returned already: make all its calls synchronously, without await')
    }
    if (changes.size + jobs.length < MAX_PARTS) return
    throw new RaftError('RAFT_TOO_LARGE', `one write takes up to ${MAX_PARTS} changes and jobs: split it`)
  }
  const change = (command: MapCommand): void => {
    checkCanAdd()
    const changeKey = `${command.map.length}/${command.map}/${command.key}`
    if (changes.has(changeKey)) {
      refuse(`this write changes '${command.key}' of map '${command.map}' twice: leave one out`)
    }
    changes.set(changeKey, command)
  }
  const returned = collect({
    map(name, misplaced?: unknown) {
      checkNoOptions('writes.map', misplaced)
      const map = checkName('the name of a map', name)
      const mapKeyOf = (key: string) => ({ map, key: checkName('the key', key) })
      return {
        set: (key, value, options = {}) => change(setCommandOf(mapKeyOf(key), value, options)),
        delete: (key, options = {}) => change(deleteCommandOf(mapKeyOf(key), options)),
      }
    },
    queue(name, misplaced?: unknown) {
      checkNoOptions('writes.queue', misplaced)
      checkName('the name of the queue', name)
      const add = (data: unknown, options = {}, ...more: readonly unknown[]): void => {
        checkCanAdd()
        jobs.push(addCommandOf(name, data, options, ...more))
      }
      return { add }
    },
  })
  hasReturned = true
  if (isThenable(returned)) {
    // The function passed to `write` is async, so its calls after an `await` will throw. Suppress that rejection,
    // because the error below explains the mistake.
    returned.then(undefined, () => {})
    refuse('the function of write is async: await what you need beforehand, and make all its calls synchronously')
  }
  return { changes: [...changes.values()], jobs }
}
