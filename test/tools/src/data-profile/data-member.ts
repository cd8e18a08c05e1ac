// The application that runs in one process of the `data` profile. It runs the workloads that the process's release of
// the library supports.
import { bullmqBackend } from '../../../../dist/bullmq/backend.js'
import { BULLMQ_VERSION, RATE_LIMITS_VERSION } from '../../../../dist/cluster/state/versions.js'
import { BULL_QUEUES, BullProducer } from './bull-producer.js'
import { BullWorker } from './bull-worker.js'
import type { DataSettings } from './data-settings.js'
import { QueueClient } from './queue-client.js'
import { RateClient } from './rate-client.js'
import type { DataProcess } from './tasks.js'
import { Tenants } from './tenants.js'
import { Visitors } from './visitors.js'

interface Workload {
  /** Whether the workload is running a job. */
  readonly isBusy?: boolean
  begin(): void
  /** Removes whatever keeps the queues from draining. */
  end?(): Promise<void>
  /** Removes the jobs that remain after the queues have drained. */
  release?(): Promise<void>
}

export class DataMember {
  readonly process: DataProcess
  readonly #workloads: Workload[] = []

  /**
   * Starts the workloads. Call it after the node has started.
   * @param version - the newest state version that the process supports
   */
  constructor(process: DataProcess, { workloads }: DataSettings, version: number) {
    this.process = process
    const own = (label: string): DataProcess => ({ ...process, random: process.random.fork(label) })
    if (workloads.includes('queues')) this.#workloads.push(new QueueClient(own('queues')))
    if (workloads.includes('visitors')) this.#workloads.push(new Visitors(own('visitors')))
    if (workloads.includes('tenants')) this.#workloads.push(new Tenants(own('tenants')))
    if (workloads.includes('rates') && version >= RATE_LIMITS_VERSION) {
      this.#workloads.push(new RateClient(own('rates')))
    }
    if (workloads.includes('bullmq') && version >= BULLMQ_VERSION) {
      const factory = bullmqBackend(process.cluster)
      this.#workloads.push(new BullProducer(own('bullmq'), factory))
      for (const queue of BULL_QUEUES) this.#workloads.push(new BullWorker(own(queue), factory, queue))
    }
    for (const workload of this.#workloads) workload.begin()
  }

  get isBusy(): boolean {
    return this.#workloads.some(({ isBusy }) => isBusy === true)
  }

  async end(): Promise<void> {
    for (const workload of this.#workloads) await workload.end?.()
  }

  async release(): Promise<void> {
    await this.end()
    for (const workload of this.#workloads) await workload.release?.()
  }
}
