import type { ChildProcess } from 'node:child_process'

/** The parent's handle to a node that runs in a child process. */
export class NodeProcess {
  constructor(options: {
    readonly id: string
    readonly directory: string
    /** The file that the child runs. */
    readonly program: string
    readonly args?: readonly string[]
  })
  readonly id: string
  address: string
  /** True once started and until killed, while the process accepts calls. */
  isUp: boolean
  /** Command-line arguments, used from the next start. */
  args: readonly string[]
  get incarnation(): ChildProcess | undefined
  /** Starts the child process. When it resolves, `address` is known. */
  listen(): Promise<void>
  /** Forks the program, with its output in the given file descriptors. */
  spawn(output?: { readonly stdout: number; readonly stderr: number }): ChildProcess
  /** Starts the node in the child process. */
  run(settings: object): Promise<void>
  ask(type: string, args?: object): Promise<unknown>
  kill(): Promise<void>
  stop(): Promise<void>
  /** Kills the process, whatever its state. */
  end(): void
}
