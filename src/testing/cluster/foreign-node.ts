// Simulates a connection from a foreign node (H47, H95): one from another cluster at a reused address, or one with an
// unknown protocol version. The target must reject its hello with the correct error code.
import { decodeHello, encodeHello, type Hello } from '../../codec/hello.js'
import { isRaftError, type RaftErrorCode } from '../../base/errors.js'
import type { Coverage } from '../checkers/coverage.js'
import type { Invariants } from '../checkers/invariants.js'
import type { SimulationRandom } from '../base/prng.js'
import type { VirtualTransport } from '../world/virtual-network.js'

interface ForeignHello {
  readonly name: string
  /** The handshake fields that the foreign node changes in its copy of a real peer's handshake. */
  readonly claim: Partial<Hello>
  readonly code: RaftErrorCode
}

const FOREIGN_HELLOS: readonly ForeignHello[] = [
  { name: 'otherCluster', claim: { clusterId: 'another-cluster' }, code: 'RAFT_IDENTITY' },
  { name: 'otherVersion', claim: { minVersion: 60_000, maxVersion: 60_000 }, code: 'RAFT_VERSION' },
]

/**
 * Poses as a foreign node by sending `target` a modified copy of `peer`'s handshake, and checks that it is rejected.
 */
export function connectAsForeignNode(
  { target, peer }: { readonly target: VirtualTransport; readonly peer: VirtualTransport },
  world: { readonly coverage: Coverage; readonly invariants: Invariants; readonly random: SimulationRandom },
): void {
  const { coverage, invariants, random } = world
  const honest = peer.local?.hello.slice()
  if (honest === undefined || target.local === null || target.gate.isPaused) return
  const { name, claim, code } = random.pick(FOREIGN_HELLOS)
  const hello = encodeHello({ ...decodeHello(honest), ...claim })
  coverage.count(`fault.stranger.${name}`)
  try {
    target.local.accept(hello)
  } catch (error) {
    if (isRaftError(error, code)) return
    return invariants.fail(
      'hello',
      `${target.id} refused a stranger (${name}) with ${String(error)} instead of ${code}`,
    )
  }
  invariants.fail('hello', `${target.id} let a stranger in (${name})`)
}
