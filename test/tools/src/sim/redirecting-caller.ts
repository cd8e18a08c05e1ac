// Sends a scenario's writes to the leader if their node doesn't forward proposals, as that node's clients would. The
// workload's writes aren't redirected, so that they meet the rejection.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import { Caller } from '../../../../dist/testing/cluster/caller.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { MixedOptions } from '../swarm/mixed-options.js'

export class RedirectingCaller<Command, Result, SM extends StateMachine<Command, Result>> extends Caller<
  Command,
  Result,
  SM
> {
  readonly #cluster: Cluster<Command, Result, SM>
  readonly #mixed: MixedOptions

  constructor(
    cluster: Cluster<Command, Result, SM>,
    mixed: MixedOptions,
    options: ConstructorParameters<typeof Caller<Command, Result, SM>>[0],
  ) {
    super(options)
    this.#cluster = cluster
    this.#mixed = mixed
  }

  override call(...[call, onEnd]: Parameters<Caller<Command, Result, SM>['call']>): void {
    const { process, client, action } = call
    const isOfScenario = client < 0
    if (!isOfScenario || action.type === 'read' || this.#mixed.forwards(process.id)) return super.call(call, onEnd)
    const leader = this.#cluster.process(process.current?.observer.coreState?.leaderId ?? process.id)
    // A call to a process that is paused permanently would never end.
    const responds = leader !== null && leader.isUp && !leader.isPaused
    super.call(responds ? { ...call, process: leader } : call, onEnd)
  }
}
