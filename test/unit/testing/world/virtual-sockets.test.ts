// The simulator's TCP: in-order bytes, connection attempts that hang, and peers that vanish.
import { describe, expect, it } from 'vitest'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'
import { CALM_LINKS, type LinkFaults } from '../../../../src/testing/world/link-faults.js'
import { VirtualNetwork } from '../../../../src/testing/world/virtual-network.js'
import { SocketWorld } from '../../../../src/testing/world/virtual-sockets.js'
import type { TcpSocket } from '../../../../src/transports/tcp/platform.js'

class Lab {
  readonly timeline = new Timeline()
  readonly random = new SimulationRandom(3n)
  readonly network = new VirtualNetwork({ timeline: this.timeline, random: this.random })
  readonly seen: string[] = []
  readonly world: SocketWorld

  constructor(links: Partial<LinkFaults> = {}) {
    this.world = new SocketWorld({
      timeline: this.timeline,
      random: this.random,
      network: this.network,
      links: () => ({ ...CALM_LINKS, ...links }),
      onFault: () => undefined,
    })
  }

  listen(id: string): ProcessGate {
    const gate = new ProcessGate(this.timeline)
    this.world.listen({ id, gate }, 7000, (socket) => this.watch(id, socket))
    return gate
  }

  dial(from: string, to: string): TcpSocket {
    return this.watch(from, this.world.connect({ id: from, gate: new ProcessGate(this.timeline) }, to))
  }

  watch(id: string, socket: TcpSocket): TcpSocket {
    socket.once('connect', () => this.seen.push(`${id} connected`))
    socket.on('data', (bytes) => this.seen.push(`${id} got ${bytes.join(',')}`))
    socket.once('end', () => this.seen.push(`${id} end`))
    socket.on('error', ({ code }) => this.seen.push(`${id} ${code}`))
    return socket
  }

  run(forMs: number): string[] {
    const untilMs = this.timeline.nowMs + forMs
    while (this.timeline.step(untilMs));
    return this.seen.splice(0)
  }
}

describe('virtual sockets', () => {
  it('a virtual socket delivers bytes in order despite delays, followed by end', () => {
    const lab = new Lab({ lossRatio: 0.5, straggleRatio: 0.5, straggleMs: 300 })
    lab.listen('b')
    const socket = lab.dial('a', 'b')
    expect(lab.run(1000)).toEqual(['a connected'])
    const numbers = Array.from({ length: 20 }, (_, number) => number)
    for (const number of numbers) socket.write(Uint8Array.of(number))
    socket.destroy()
    expect(lab.run(60_000)).toEqual([...numbers.map((number) => `b got ${number}`), 'b end'])
  })

  it('a virtual socket buffers data while the link is cut, and delivers it after healing', () => {
    const lab = new Lab()
    lab.listen('b')
    const socket = lab.dial('a', 'b')
    lab.run(100)
    lab.network.cut('a', 'b')
    socket.write(Uint8Array.of(1))
    expect(lab.run(10_000)).toEqual([])
    lab.network.heal()
    expect(lab.run(1000)).toEqual(['b got 1'])
  })

  it('connect hangs on a silent address, fails on an unknown name, and reaches the new owner of a reused one', () => {
    const lab = new Lab()
    lab.listen('b')
    lab.listen('c')
    lab.network.misleadTo('b', 'silent', 5000)
    lab.dial('a', 'b')
    expect(lab.run(4000)).toEqual([])
    expect(lab.run(2000)).toEqual(['a connected'])
    lab.network.misleadTo('b', 'unknown', 1000)
    lab.dial('a', 'b')
    expect(lab.run(1000)).toEqual(['a ENOTFOUND'])
    lab.network.misleadTo('b', 'taken', 1000)
    lab.dial('a', 'b').write(Uint8Array.of(1))
    const socket = lab.dial('a', 'b')
    lab.run(500)
    socket.write(Uint8Array.of(2))
    expect(lab.run(500)).toEqual(['c got 2'])
  })

  it('a socket to a powered-off machine stays silent, and is reset once the machine is back', () => {
    const lab = new Lab()
    const gate = lab.listen('b')
    const socket = lab.dial('a', 'b')
    lab.run(100)
    gate.kill()
    lab.world.crash(gate, 'b', true)
    socket.write(Uint8Array.of(1))
    expect(lab.run(10_000)).toEqual([])
    lab.listen('b')
    socket.write(Uint8Array.of(2))
    expect(lab.run(1000)).toEqual(['a ECONNRESET'])
  })

  it('a process crash resets its sockets, and new connections are refused', () => {
    const lab = new Lab()
    const gate = lab.listen('b')
    lab.dial('a', 'b')
    lab.run(100)
    gate.kill()
    lab.world.crash(gate, 'b', false)
    expect(lab.run(1000)).toEqual(['a ECONNRESET'])
    lab.dial('a', 'b')
    expect(lab.run(1000)).toEqual(['a ECONNREFUSED'])
  })
})
