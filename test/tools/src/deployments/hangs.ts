// Simulates a hung disk or state machine: holds back a process's log writes or applies, and resumes them when the hang
// ends.
import type { NodeId } from '../../../../dist/core/types.js'
import type { LogStore } from '../../../../dist/interfaces/log-store.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { ProcessWrappers } from '../../../../dist/testing/cluster/process-wrappers.js'
import type { Hang, Pod } from './pod.js'

export class Hangs {
  readonly #hindranceOf: (id: NodeId) => Pod['hindrance']
  /** The calls that are held back, by process. A node has at most one write and one apply in flight. */
  readonly #held = new Map<NodeId, readonly (() => void)[]>()

  constructor(hindranceOf: (id: NodeId) => Pod['hindrance']) {
    this.#hindranceOf = hindranceOf
  }

  /** Returns wrappers that add hanging log writes and applies to `inner`. */
  wrap(inner: ProcessWrappers): ProcessWrappers {
    return {
      ...inner,
      logStore: (given, process) => {
        const store = inner.logStore?.(given, process) ?? given
        const write = store.write.bind(store)
        const held: LogStore['write'] = (...call) => this.#run(process.id, 'hungDisk', () => write(...call))
        return Object.assign(store, { write: held })
      },
      stateMachine: (given, process) => {
        const machine = inner.stateMachine?.(given, process) ?? given
        const apply = machine.apply.bind(machine)
        const held: StateMachine<unknown, unknown>['apply'] = (command, context) =>
          this.#run(process.id, 'hungApply', () => apply(command, context))
        return Object.assign(machine, { apply: held })
      },
    }
  }

  /** Resumes the process's log writes and applies that were held back. */
  release(id: NodeId): void {
    const held = this.#held.get(id) ?? []
    this.#held.delete(id)
    for (const resume of held) resume()
  }

  /** Drops the held-back log writes and applies of a process that was killed. */
  discard(id: NodeId): void {
    this.#held.delete(id)
  }

  #run<Result>(id: NodeId, hang: Hang, call: () => Result): Result | Promise<Awaited<Result>> {
    if (this.#hindranceOf(id) !== hang) return call()
    const released = new Promise<void>((resolve) => this.#held.set(id, [...(this.#held.get(id) ?? []), resolve]))
    return released.then(call) as Promise<Awaited<Result>>
  }
}
