// The replicated state without a node, with shorthands for sending commands and recording local events.
import type { ClusterCommand, PartName } from '../../../../src/cluster/state/cluster-state.js'
import type { StateEvents } from '../../../../src/cluster/state/events.js'
import { Replica } from '../../bullmq/replica.js'

export { STARTED } from '../../bullmq/replica.js'

/** Starts with processes 1 (`a`) and 2 (`b`) registered. */
export class StateReplica extends Replica {
  /** Applies a command after passing it through validation and the codec, as a node does. */
  send(part: PartName, command: object, process = 1): any {
    return this.apply([part, process, command] as ClusterCommand, true)
  }

  hello(id: string, more: object = {}): any {
    return this.apply(['processes', { type: 'hello', id, after: 0, aliveMs: 9, foundingId: 'f', ...more }])
  }

  close(process: number): unknown {
    return this.apply(['processes', { type: 'bye', process }])
  }

  kill(process: number): unknown {
    return this.apply(['processes', { type: 'silent', process, beats: 0 }])
  }

  /** Advances log time. */
  advance(ms: number): void {
    this.now += ms
    this.apply(['tick'])
  }

  /** Returns a live list of the arguments of each `name` event from now on. */
  listen(name: keyof StateEvents): any[][] {
    const heard: any[][] = []
    this.state.events.on(name, (...values: any[]) => void heard.push(values))
    return heard
  }
}

/** Runs `check` with smaller limits, because reaching the real ones would take a million commands. */
export function withLimits<Limits extends object>(
  limits: Limits,
  smaller: { readonly [Name in keyof Limits]?: number },
  check: () => void,
): void {
  const real = { ...limits }
  Object.assign(limits, smaller)
  try {
    check()
  } finally {
    Object.assign(limits, real)
  }
}

export const bytes = (count: number): Uint8Array => new Uint8Array(count).fill(97)
