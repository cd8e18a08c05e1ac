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
