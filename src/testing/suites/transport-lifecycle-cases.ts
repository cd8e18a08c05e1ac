// Conformance cases for the connection lifecycle of a Transport: hellos, peers that connect and disconnect, start and
// stop. Each is a rule of the Transport interface.
import { isError } from '../../base/values.js'
import { type ConformanceCase, expectEqual, expectThat } from './conformance.js'
import { bulk, control, type TransportFixture } from './transport-fixture.js'
import { warnOnce } from '../states/warn-once.js'

export const TRANSPORT_LIFECYCLE_CASES: readonly ConformanceCase<TransportFixture>[] = [
  {
    name: 'reports a peer as up on both ends once the first message is delivered',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      await fixture.connect(a, b)
      await fixture.until(
        () => a.statusesOf('b')[0] === 'up' && b.statusesOf('a')[0] === 'up',
        'both are told that the other is up',
        () => a.sendTo(b, control(1)),
      )
      expectEqual(a.statusesOf('b'), ['up'], 'what a was told of b')
      expectEqual(b.statusesOf('a'), ['up'], 'what b was told of a')
    },
  },
  {
    name: 'replies without an address over the connection that the peer opened',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      b.onReceive = (from, message) => {
        if (message.type !== 'readIndexRequest') return
        b.transport.send({ id: from }, { ...message, type: 'readIndexResponse', readIndex: 5 })
      }
      await fixture.until(
        () => a.received.some(({ from, message }) => from === 'b' && message.type === 'readIndexResponse'),
        'the answer arrives',
        () => a.sendTo(b, control(1)),
      )
    },
  },
  {
    name: 'replies to a peer that has sent only on the bulk lane',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      b.onReceive = (from) => b.transport.send({ id: from }, control(2))
      await fixture.until(
        () => a.numbersFrom('b').includes(2),
        'the answer arrives',
        () => a.sendTo(b, bulk(1, 10)),
      )
    },
  },
  {
    name: 'neither throws nor blocks for a peer that is unknown, dead or has no address',
    async body(fixture) {
      const [a, b] = await fixture.pair()
      const dead = await fixture.started('dead')
      await dead.transport.stop()
      for (let number = 0; number < 100; number += 1) {
        a.sendTo(dead, control(number))
        a.sendTo(dead, bulk(number, 1000))
        a.transport.send({ id: 'nobody' }, control(number))
        a.transport.send({ id: 'nobody', address: 'this is no address' }, control(number))
      }
      await fixture.settle(a, b)
    },
  },
  {
    name: 'reports reset exactly once when a peer stops',
    async body(fixture) {
      const [a, b] = await fixture.pair()
      await fixture.until(() => a.statusesOf('b').length > 0, 'a is told of b')
      await b.transport.stop()
      await fixture.until(() => a.statusesOf('b').at(-1) === 'reset', 'a is told that b has ended the connection')
      expectEqual(a.statusesOf('b'), ['up', 'reset'], 'what a was told of b')
    },
  },
  {
    name: 'reconnects to a restarted peer, using the current hello',
    async body(fixture) {
      const [a, b] = await fixture.pair()
      await b.transport.stop()
      await fixture.until(() => a.statusesOf('b').at(-1) === 'reset', 'a is told that b has ended the connection')
      a.bootCount = 2
      const next = await fixture.started('b')
      await fixture.settle(a, next)
      await fixture.until(() => a.statusesOf('b').at(-1) === 'up', 'a is told that b is up')
      expectThat(next.bootsSeen.length > 0, 'the next run of b was not shown a hello')
      expectThat(
        next.bootsSeen.every((bootCount) => bootCount === 2),
        'a showed an old hello',
      )
    },
  },
  {
    name: 'whoIsAt, if implemented, identifies the node at an address without delivering a message',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      if (a.transport.whoIsAt === undefined) return
      expectEqual(await a.transport.whoIsAt(b.address), 'b', 'who answered at the address of b')
      expectEqual([...b.received, ...b.statuses], [], 'what b was told')
      await b.transport.stop()
      const reason = await a.transport.whoIsAt(b.address).catch((error: unknown) => error)
      expectThat(
        isError(reason) && reason.message !== '',
        'whoIsAt did not reject with a reason for an unreachable address',
      )
    },
  },
  {
    name: 'delivers nothing from a peer whose hello was refused',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      b.isRefusing = true
      await fixture.until(
        () => b.refusals > 0,
        'b has refused a',
        () => a.sendTo(b, control(1)),
      )
      const c = await fixture.started('c')
      await fixture.settle(c, a)
      expectEqual([...b.received, ...b.statuses], [], 'what b was told')
      expectEqual(a.statusesOf('b'), [], 'what a was told of b')
      b.isRefusing = false
      await fixture.connect(a, b)
    },
  },
  {
    name: 'delivers nothing to a peer whose hello was refused',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      a.isRefusing = true
      await fixture.until(
        () => a.refusals > 0,
        'a has refused b',
        () => a.sendTo(b, control(1)),
      )
      const c = await fixture.started('c')
      await fixture.settle(c, b)
      expectEqual(b.numbersFrom('a'), [], 'what b received')
      a.isRefusing = false
      await fixture.connect(a, b)
    },
  },
  {
    name: 'a warning if a message is delivered to another node at the address of its recipient',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      a.transport.send({ id: 'moved', address: b.address }, control(1))
      // The second round gives the first connection time. Replies aren't awaited, since a faulty transport mislabels them.
      await fixture.connect(a, b)
      await fixture.connect(a, b)
      if (!b.numbersFrom('a').includes(1)) return
      warnOnce([
        'the transport delivers a message to any node at the address, so a vote can count for the wrong candidate: close a connection unless `accept` returns the id that you dialled',
      ])
    },
  },
  {
    name: 'delivers no message until both hellos are accepted',
    async body(fixture) {
      const a = await fixture.started('a')
      const b = await fixture.started('b')
      let wasEarly = false
      b.onReceive = () => {
        wasEarly ||= a.bootsSeen.length === 0 || b.bootsSeen.length === 0
      }
      await fixture.connect(a, b)
      expectThat(!wasEarly, 'a message came before the hellos')
    },
  },
  {
    name: 'ignores messages sent before start or after stop',
    async body(fixture) {
      const a = await fixture.node('a')
      const b = await fixture.started('b')
      a.sendTo(b, control(1))
      await a.transport.start(a)
      await fixture.settle(a, b)
      expectThat(!b.numbersFrom('a').includes(1), 'what was sent before start was delivered')
      await a.transport.stop()
      a.sendTo(b, control(2))
      const c = await fixture.started('c')
      await fixture.settle(c, b)
      expectThat(!b.numbersFrom('a').includes(2), 'what was sent after stop was delivered')
    },
  },
  {
    name: 'stop is idempotent, works without start, and no callbacks follow it',
    async body(fixture) {
      const [a, b] = await fixture.pair()
      await Promise.all([a.transport.stop(), a.transport.stop()])
      await a.transport.stop()
      const told = a.received.length + a.statuses.length
      for (let number = 0; number < 10; number += 1) b.sendTo(a, control(number))
      const c = await fixture.started('c')
      await fixture.settle(c, b)
      expectEqual(a.received.length + a.statuses.length, told, 'how often a was told something')
      const unused = await fixture.node('unused')
      await unused.transport.stop()
    },
  },
]
