// Runs the three processes of bare-node or bare-level. As with the library, the load is generated in the leader's
// process.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Load } from '../measure/load.js'
import type { BareCalls, BareName } from './bare-process.js'
import { Child } from './child.js'
import { running } from './running.js'

const PROGRAM = new URL('./bare-process.js', import.meta.url)

type Process = Child<BareCalls>

export class BareCluster implements AsyncDisposable {
  readonly #directory: string
  readonly #children: readonly [leader: Process, Process, Process]

  private constructor(parent: string, program: BareName) {
    mkdirSync(parent, { recursive: true })
    this.#directory = mkdtempSync(resolve(parent, 'bare-'))
    const fork = (name: string): Process => new Child({ file: join(this.#directory, name), program }, PROGRAM)
    this.#children = [fork('leader'), fork('follower-1'), fork('follower-2')]
    running.add(this)
  }

  /** Starts the cluster in a temporary subdirectory of `directory`, which is removed on disposal. */
  static async start(directory: string, program: BareName = 'bare-node'): Promise<BareCluster> {
    const cluster = new BareCluster(directory, program)
    const [leader, first, second] = cluster.#children
    try {
      const ports = await Promise.all([first.request('follow', {}), second.request('follow', {})])
      await leader.request('lead', { ports })
      return cluster
    } catch (error) {
      cluster.end()
      throw error
    }
  }

  get pids(): readonly number[] {
    return this.#children.flatMap(({ pid }) => pid ?? [])
  }

  /** All processes, leader first. */
  get processes(): readonly Process[] {
    return this.#children
  }

  load(request: BareCalls['load'][0]): Promise<Load> {
    return this.#children[0].request('load', request)
  }

  pause(): void {
    for (const child of this.#children) child.pause()
  }

  resume(): void {
    for (const child of this.#children) child.resume()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.kill()))
    this.end()
  }

  end(): void {
    running.delete(this)
    for (const child of this.#children) void child.kill()
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }
}
