// The option `signals` of openCluster, in processes that get real signals.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { afterEach, describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { cleanUp, killOnCleanUp } from '../docs/samples.js'

afterEach(cleanUp)

async function started(how = '') {
  const child = spawn(process.execPath, [fileURLToPath(new URL('signals.mjs', import.meta.url)), how])
  killOnCleanUp(child)
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (printed += chunk.toString()))
  const ended = once(child, 'close').then(([code, signal]) => ({ by: (signal ?? code) as unknown, printed }))
  const says = (text: string) => poll(async () => printed.includes(text) || child.exitCode !== null)
  await says('runs')
  return { child, ended, says }
}

describe.runIf(has('unixSignals'))('signals: true', () => {
  it.each(['SIGTERM', 'SIGINT'] as const)(
    "with openCluster's `signals` option, %s closes every open cluster before the process terminates with that signal",
    async (signal) => {
      const { child, ended } = await started()
      child.kill(signal)
      expect(await ended).toEqual({ by: signal, printed: 'runs\na is closed\nb is closed\n' })
    },
  )

  it("with openCluster's `signals` option, SIGTERM still ends a process that has its own signal listener, and that listener is called once", async () => {
    const { child, ended } = await started('listens')
    child.kill('SIGTERM')
    expect(await ended).toEqual({ by: 143, printed: 'runs\nheard\na is closed\nb is closed\n' })
  })

  it("a callback given as openCluster's `signals` option runs in that call's async context before any cluster is closed, and the clusters are closed even if it throws", async () => {
    const { child, ended } = await started('finishes')
    child.kill('SIGINT')
    const { by, printed } = await ended
    expect(by).toBe('SIGINT')
    expect(printed).toContain('The function of the option signals failed')
    expect(printed.match(/^(finished.*|. is closed)$/gm)).toEqual([
      'finished in the context of b',
      'a is closed',
      'b is closed',
    ])
  })

  it('SIGINT and SIGTERM in quick succession start one graceful shutdown instead of forcing an exit', async () => {
    const { child, ended } = await started()
    // Both signals stay pending while the process is paused, and are delivered together.
    for (const signal of ['SIGSTOP', 'SIGINT', 'SIGTERM', 'SIGCONT'] as const) child.kill(signal)
    expect((await ended).printed).toBe('runs\na is closed\nb is closed\n')
  })

  it('a repeated termination signal ends the process even if the graceful shutdown started by the first signal hangs', async () => {
    const { child, ended, says } = await started('hangs')
    child.kill('SIGTERM')
    await says('a is closed')
    await poll(async () => !child.kill('SIGINT'))
    expect(await ended).toEqual({ by: 'SIGINT', printed: 'runs\na is closed\n' })
  })

  it('openCluster installs SIGTERM and SIGINT listeners only with the `signals` option, and removes them when the last such cluster closes', async () => {
    const listeners = (): number => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT')
    const open = (signals?: boolean) => {
      const transport = new MemoryNetwork().transport('a')
      return openCluster({ storage: memoryStorage(), transport, signals, node: { logger: consoleLogger('silent') } })
    }
    const before = listeners()
    const plain = await open()
    expect(listeners()).toBe(before)
    const one = await open(true)
    const other = await open(true)
    await one.close()
    expect(listeners()).toBe(before + 2)
    await other.close()
    expect(listeners()).toBe(before)
    await plain.close()
  })
})
