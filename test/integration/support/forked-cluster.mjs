// The base of the clusters whose nodes run in child processes: starts them, waits for conditions, and kills them. The
// first failure ends the cluster, and every later wait rejects with it. forked-cluster.d.mts documents it.
import { poll } from '../../support/poll.mjs'

export class ForkedCluster {
  #options
  #failure = null

  constructor(processes, options = {}) {
    this.processes = processes
    this.#options = options
  }

  get hasEnded() {
    return this.#failure !== null
  }

  get members() {
    return this.processes.map(({ id, address }) => ({ id, address }))
  }

  async bootstrap() {
    await Promise.all(this.processes.map((process) => this.#listen(process)))
    await Promise.all(this.processes.map((process) => this.run(process)))
  }

  async start(process, settings) {
    await this.#listen(process)
    await this.run(process, settings)
  }

  run(process, settings) {
    return process.run({ bootstrap: this.members, ...this.#options.settings, ...settings })
  }

  leader() {
    return this.until('a leader', async () => {
      for (const process of this.processes) if ((await process.ask('status')).role === 'leader') return process
    })
  }

  async transferLeadership(process) {
    await this.until(`${process.id} to become the leader`, async () => {
      const leader = await this.leader()
      // An election may interfere; then retry with the next leader.
      if (leader !== process) await leader.ask('transfer', { to: process.id }).catch(() => {})
      return leader === process
    })
  }

  until(description, find) {
    const check = () => {
      if (this.hasEnded) throw this.#failure
      return find()
    }
    return poll(check, { ...this.#options.polling, description, retryOnError: false })
  }

  end(reason = new Error('the cluster has ended')) {
    this.#failure ??= reason
    for (const process of this.processes) process.end()
    return this.#failure
  }

  async #listen(process) {
    if (this.hasEnded) throw this.#failure
    const listening = process.listen()
    process.incarnation.once('exit', (code, signal) => {
      if (this.#options.exitsOnlyByKill && signal !== 'SIGKILL' && !process.hasStopped) {
        this.end(new Error(`${process.id} ended by itself, with ${signal ?? code}`))
      }
    })
    await listening
  }
}
