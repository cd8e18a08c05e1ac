// The state machine of a service registry. An instance stays registered for as long as it sends keep-alives. The latest
// changes are part of the state, so that every node can serve them, also after a restart or a snapshot.
import { createStateMachine } from 'helios-raft'

export const MAX_INSTANCES = 1_000
export const KEPT_CHANGES = 1_000

/** Commands: register { name, address, ttlMs }, keepAlive { name }, remove { name }, tick. */
export const createRegistry = () =>
  createStateMachine({
    initialState: { instances: new Map(), changes: [], revision: 0, term: 0, logTime: 0 },
    apply(state, command, { term, timestamp }) {
      for (const [name, instance] of state.instances) {
        // Log time ran on while there was no leader, but no keep-alive could arrive.
        if (term !== state.term) instance.expiresAt = timestamp + instance.ttlMs
        else if (instance.expiresAt <= timestamp) remove(state, name)
      }
      state.term = term
      state.logTime = timestamp
      return execute(state, command)
    },
  })

/** Every command is safe to repeat after a timeout. */
function execute(state, { type, name, address, ttlMs }) {
  const instance = state.instances.get(name)
  if (type === 'tick') return 'ok'
  if (type === 'register') {
    if (!name || !address || !Number.isSafeInteger(ttlMs) || ttlMs <= 0) return 'invalid'
    if (instance === undefined && state.instances.size >= MAX_INSTANCES) return 'full'
    state.instances.set(name, { address, ttlMs, expiresAt: state.logTime + ttlMs })
    if (instance?.address !== address) record(state, { type: 'put', name, address })
    return 'ok'
  }
  if (type !== 'keepAlive' && type !== 'remove') return 'invalid'
  if (instance === undefined) return 'unknown'
  if (type === 'remove') remove(state, name)
  else instance.expiresAt = state.logTime + instance.ttlMs
  return 'ok'
}

function remove(state, name) {
  state.instances.delete(name)
  record(state, { type: 'delete', name })
}

function record(state, change) {
  state.revision += 1
  state.changes.push({ ...change, revision: state.revision })
  if (state.changes.length > KEPT_CHANGES) state.changes.shift()
}

/** Returns the changes after a revision. If some are missing, it returns one `reset` with all instances instead. */
export function eventsAfter({ instances, changes, revision }, afterRevision) {
  const count = revision - afterRevision
  if (count >= 0 && count <= changes.length) return structuredClone(changes.slice(changes.length - count))
  return [{ type: 'reset', instances: Array.from(instances, ([name, { address }]) => ({ name, address })), revision }]
}
