import type { poll } from '../../support/poll.mjs'
import type { NodeProcess } from './node-process.mjs'

/** The base of the clusters whose nodes run in child processes. */
export class ForkedCluster<Process extends NodeProcess> {
  constructor(
    processes: Process[],
    options?: {
      /** Passed to every start of a node. */
      readonly settings?: object
      readonly polling?: Parameters<typeof poll>[1]
      /** Whether a process that exits without SIGKILL or `stop` ends the cluster. */
      readonly exitsOnlyByKill?: boolean
    },
  )
  readonly processes: Process[]
  get hasEnded(): boolean
  get members(): { id: string; address: string }[]
  /** Starts all processes, and then their nodes, which need each other's addresses. */
  bootstrap(): Promise<void>
  /** Starts a process and its node. `settings` override those of the cluster for this start. */
  start(process: Process, settings?: object): Promise<void>
  /** Starts the node in a running process. `bootstrap` and `start` call it. */
  protected run(process: Process, settings?: object): Promise<void>
  /** Waits for a leader. All processes must be up. */
  leader(): Promise<Process>
  /** Transfers leadership until `process` has it. All processes must be up, and answer the call `transfer`. */
  transferLeadership(process: Process): Promise<void>
  /** Calls `find` until it returns a truthy value, which is the result. */
  until(description: string, find: () => unknown): Promise<unknown>
  /** Kills all processes permanently. Returns the first reason that was given. */
  end(reason?: Error): Error
}
