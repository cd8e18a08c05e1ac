// Pausing and resuming the benchmarked systems. No real system is started.
import { describe, expect, it } from 'vitest'
import type { SystemName } from '../../../../benchmarks/src/peers/comparisons.js'
import type { System } from '../../../../benchmarks/src/peers/system.js'
import { Systems } from '../../../../benchmarks/src/cluster/systems.js'
import { has } from '../../../support/facilities.js'

/** Initially running, like a system that was just started. */
class FakeSystem implements System {
  readonly pids = []
  isRunning = true
  hasEndedRunning = false

  pause(): void {
    this.isRunning = false
  }

  resume(): void {
    this.isRunning = true
  }

  measure(): Promise<never> {
    return Promise.reject(new Error('nothing is measured'))
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.hasEndedRunning = this.isRunning
    return Promise.resolve()
  }
}

describe.runIf(has('unixSignals'))('Systems', () => {
  const place = { directory: '' }

  function fakes() {
    const started = new Map<SystemName, FakeSystem>()
    const systems = new Systems((name: SystemName) => {
      started.set(name, new FakeSystem())
      return Promise.resolve(started.get(name) as FakeSystem)
    })
    const running = () => [...started].filter(([, { isRunning }]) => isRunning).map(([name]) => name)
    return { started, systems, running }
  }

  it('the benchmark runner lets only one system under test run at a time, even while a system is starting', async () => {
    const { systems, running } = fakes()
    const seen: (readonly SystemName[])[] = []
    const look = () => Promise.resolve(void seen.push(running()))
    await systems.start('etcd', place, look)
    await systems.start('redis', place, look)
    await systems.resume('etcd', look)
    await systems.resume('redis', look)
    expect(seen).toEqual([['etcd'], ['redis'], ['etcd'], ['redis']])
    expect(running()).toEqual([])
  })

  it('the benchmark runner pauses a system under test after using it, even if the benchmark step threw an error', async () => {
    const { systems, running } = fakes()
    const fail = () => Promise.reject(new Error('no leader'))
    await expect(systems.start('etcd', place, fail)).rejects.toThrow('no leader')
    await expect(systems.resume('etcd', fail)).rejects.toThrow('no leader')
    expect(running()).toEqual([])
  })

  it('the benchmark runner resumes a paused system before stopping it, so that the system can handle the termination signal', async () => {
    const { started, systems } = fakes()
    await systems.start('etcd', place, () => Promise.resolve())
    await systems[Symbol.asyncDispose]()
    expect(started.get('etcd')?.hasEndedRunning).toBe(true)
  })
})
