// Which HTTP connection is closed when unread responses fill the memory, or all slots are taken.
import { EventEmitter } from 'node:events'
import { describe, expect, it } from 'vitest'
import { ConnectionSlots } from '../../src/http/connection-slots.js'

const MIB = 1024 * 1024

describe('Places', () => {
  const closed: string[] = []

  function connect(server: EventEmitter, name: string, remoteAddress: string, writableLength = 0): void {
    const socket = Object.assign(new EventEmitter(), {
      remoteAddress,
      writableLength,
      destroy: () => closed.push(name),
    })
    server.emit('connection', socket)
  }

  it('when unsent HTTP responses fill the memory limit, the connections buffering the most data are closed until a new response fits', () => {
    const server = new EventEmitter()
    const places = new ConnectionSlots(10)
    places.watch(server as never)
    for (const [name, held] of Object.entries({ small: 1, large: 80, middle: 40 })) {
      connect(server, name, '10.0.0.1', held * MIB)
    }
    places.evictToFit(7 * MIB)
    expect(closed.splice(0)).toEqual([])
    places.evictToFit(100 * MIB)
    expect(closed.splice(0)).toEqual(['large', 'middle'])
  })

  it('at the HTTP connection limit, the server closes the oldest connection of the IP address with the most idle connections', () => {
    const server = new EventEmitter()
    const places = new ConnectionSlots(3)
    places.watch(server as never)
    connect(server, 'alone', '10.0.0.1')
    connect(server, 'first of two', '10.0.0.2')
    connect(server, 'second of two', '10.0.0.2')
    connect(server, 'new', '10.0.0.3')
    expect(closed.splice(0)).toEqual(['first of two'])
  })
})

describe('a write that waits for its answer', () => {
  /** Fills two slots with such writes. The second one's client has closed its side. */
  function fillSlots() {
    const server = new EventEmitter()
    const slots = new ConnectionSlots(2)
    slots.watch(server as never)
    const closed: string[] = []
    const connect = (name: string, readableEnded = false) => {
      const socket = Object.assign(new EventEmitter(), { readableEnded, destroy: () => closed.push(name) })
      server.emit('connection', socket)
      server.emit('request', { socket, complete: true }, { writableFinished: false })
      return socket
    }
    connect('waiting')
    const halfClosed = connect('half-closed', true)
    return { server, slots, closed, connect, halfClosed }
  }

  it('a new HTTP client takes the slot of a half-closed connection, but not of one that still waits', () => {
    const { slots, closed, connect } = fillSlots()
    expect(slots.isSpare(connect('new') as never)).toBe(false)
    expect(slots.isSpare(connect('one too many') as never)).toBe(true)
    expect(closed).toEqual(['half-closed'])
  })

  it('a half-closed HTTP connection is closed for its file descriptor, but not by the timeout', () => {
    const { server, slots, closed, halfClosed } = fillSlots()
    server.emit('timeout', halfClosed)
    expect(closed).toEqual([])
    expect([slots.closeIdle(undefined), slots.closeIdle(undefined)]).toEqual([true, false])
    expect(closed).toEqual(['half-closed'])
  })
})
