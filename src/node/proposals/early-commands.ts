// Encodes the commands that are proposed before a node is first ready. Such a node hasn't caught up, so it knows neither
// the version in force nor what the other members can apply. Encoding can't wait, because the caller may change a command
// once `propose` returns. So the commands are encoded for the applied version and for the one that this program wants, and
// the choice is made once the node is ready.
import { fromApplication } from '../../base/caller-stack.js'
import { inCurrentContext } from '../../base/async-context.js'
import { isRaftError } from '../../base/errors.js'
import { type Attempt, attempt, HookMemo, resultOf } from '../application/hook-memo.js'
import type { ReplicatedState } from '../replicated/replicated-state.js'
import type { Proposal } from './proposal-call.js'

type Encoded = readonly Uint8Array[]

interface EarlyContext {
  readonly state: ReplicatedState
  readonly maxVersion: number
  /** Runs `beforePropose` with `version`, and encodes the results. */
  readonly encode: (version: number) => Encoded
}

/**
 * Returns the encoded commands, with the `choice` between their encodings if there is one to make.
 * @throws the error with which the state machine rejects the commands under both versions
 */
export function encodeEarly({ state, maxVersion, encode }: EarlyContext): Pick<Proposal, 'commands' | 'choice'> {
  const { wantedVersion } = state
  const wanted = Math.min(wantedVersion, maxVersion)
  const mayUpgrade = state.hasBeforePropose && wanted > state.version
  // At the first version, only the configuration shows whether every member has a part.
  const needsLists =
    (state.memberParts !== undefined && state.version === 1) || state.disks?.ownCommands.names(true).length
  if (!mayUpgrade && !needsLists) return { commands: encode(state.version) }
  // There are up to three passes. The memo spares most hooks the repeats, but one that reads `version` runs once for each
  // version, and one that wraps `combine` or a `LevelState` runs in every pass.
  const memo = new HookMemo()
  const encodeFor = (version: number): Attempt<Encoded> => attempt(() => memo.pass(() => encode(version)))
  const current = encodeFor(state.version)
  const upgraded = mayUpgrade ? encodeFor(wanted) : current
  const choose = (): Encoded => {
    // Only now can the state machine tell whether some member lacks the commands. Any other outcome is ignored, because
    // the caller may have changed them.
    const now = encodeFor(state.version)
    if ('error' in now && isRaftError(now.error, 'RAFT_VERSION') && now.error.retryable) throw now.error
    // If the entries applied meanwhile want a still newer version, the same number may stand for other parts' versions.
    const isUpgraded = state.version >= wanted && state.wantedVersion === wantedVersion
    const chosen = isUpgraded ? upgraded : current
    if ('error' in chosen) throw fromApplication(chosen.error)
    return chosen.value
  }
  const candidates = [current, upgraded].flatMap((each) => ('value' in each ? [each.value] : []))
  return { commands: candidates.at(-1) ?? resultOf(upgraded), choice: { candidates, choose: inCurrentContext(choose) } }
}
