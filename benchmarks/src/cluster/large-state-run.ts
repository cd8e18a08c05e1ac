// The processes and files of one variant of the `large-state` benchmark. Disposing a run kills and removes them.
import { mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { AnonymousMemory } from '../measure/anonymous-memory.js'
import { allocatedBytes } from '../measure/folder-size.js'
import { readUsage } from '../measure/processes.js'
import { Child } from './child.js'
import type { LargeStateCalls, LargeStateSetup } from './large-state-calls.js'
import { running } from './running.js'

const PROGRAM = new URL('./large-state-node.js', import.meta.url)
/** The heap limit of each node's process, passed as `--max-old-space-size`. */
export const HEAP_LIMIT_MB = 256

type CommonSetup = Pick<LargeStateSetup, 'variant'>

export class LargeStateRun implements AsyncDisposable {
  readonly #directory: string
  readonly #common: CommonSetup
  readonly #processes: LargeStateProcess[] = []

  constructor(parent: string, common: CommonSetup) {
    this.#directory = mkdtempSync(resolve(parent, 'large-state-'))
    this.#common = common
    running.add(this)
  }

  /** Resolves once the node has started. Processes with the same id share a directory. */
  async start(member: Pick<LargeStateSetup, 'id' | 'address' | 'bootstraps'>): Promise<LargeStateProcess> {
    const process = new LargeStateProcess({ ...this.#common, ...member, directory: join(this.#directory, member.id) })
    this.#processes.push(process)
    await process.request('start', null)
    return process
  }

  end(): void {
    for (const process of this.#processes) void process.kill()
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
    running.delete(this)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.kill()))
    this.end()
  }
}

/** A process's peak memory use in a period, in bytes. The two peaks may be from different moments. */
export interface MemoryPeak {
  readonly anonymous: number
  readonly heap: number
}

export class LargeStateProcess extends Child<LargeStateCalls> {
  readonly #directory: string
  readonly #memory = new AnonymousMemory(this.pid ?? 0)

  constructor(setup: LargeStateSetup) {
    super(setup, PROGRAM, [`--max-old-space-size=${HEAP_LIMIT_MB}`])
    this.#directory = setup.directory
  }

  /** Processor time of all threads since the process began. */
  get cpuSeconds(): number {
    return (readUsage([this.pid ?? 0]).cpuUs ?? Number.NaN) / 1e6
  }

  /** The disk space used by the node's log, snapshots and database. */
  get folderBytes(): number {
    return allocatedBytes(this.#directory)
  }

  /** Returns the peak memory use since the previous call, or since the process started. */
  async takePeak(): Promise<MemoryPeak> {
    return { anonymous: this.#memory.take(), heap: await this.request('peakHeap', null) }
  }

  override kill(): Promise<void> {
    this.#memory[Symbol.dispose]()
    return super.kill()
  }
}
