// Runs the real BullMQ on full clusters in virtual time: `Date.now` and `setTimeout` use the test cluster's clock.
import { type Processor, Queue, Worker, type WorkerOptions } from 'bullmq'
import { afterEach, beforeEach, vi } from 'vitest'
import { bullmqBackend } from '../../../src/bullmq/index.js'
import { type Process, EngineCluster } from '../cluster/engine-cluster.js'

export const OPTIONS = { connection: {} }

export let sim: EngineCluster
export let a: Process, b: Process, c: Process
export let queue: Queue<any, any, string, any, any, string, any>
export let errors: string[]

/** Starts a three-node cluster for each test in the file. */
export function useCluster(): void {
  beforeEach(() => startCluster())

  afterEach(async () => {
    await sim.stop()
    vi.unstubAllGlobals()
    vi.restoreAllMocks()
  })
}

/** Replaces the test's cluster with one whose nodes have this `maxVersion`. */
export async function restartWith(maxVersion: number): Promise<void> {
  await sim.stop()
  await startCluster(maxVersion)
}

async function startCluster(maxVersion?: number): Promise<void> {
  errors = []
  sim = new EngineCluster()
  sim.maxVersion = maxVersion
  const { clock } = sim
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(clock.wallTime()))
  vi.stubGlobal('setTimeout', (fire: () => void, ms = 0) => clock.schedule(clock.now() + ms, fire))
  vi.stubGlobal('clearTimeout', (timer?: { cancel(): void }) => timer?.cancel())
  ;[a, b, c] = (await sim.startAll()) as [Process, Process, Process]
}

export const factoryOf = ({ cluster }: Process) => bullmqBackend(cluster)
export const queueIn = (process: Process, name = 'mails'): typeof queue => new Queue(name, OPTIONS, factoryOf(process))
/** Makes `queue`, `add` and `jobOf` use the given process. */
export const produceIn = (process: Process): void => void (queue = queueIn(process))
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
export const never = (): Promise<never> => new Promise(() => {})
export const add = (data: unknown, options = {}) => sim.settled(queue.add('mail', data, options))
export const jobOf = async ({ id }: { id?: string | undefined }) => (await sim.settled(queue.getJob(id!)))!

export function work(process: Process, run: Processor | null, options: Partial<WorkerOptions> = {}, name = 'mails') {
  const worker = new Worker(name, run, { ...OPTIONS, ...options }, factoryOf(process))
  return worker.on('error', ({ message }) => void errors.push(message))
}
