// The store and transport suites object to a part that loses a field or a marker, or that skips a check.
import { type LogMarkers, MemoryLogStore, MemoryNetwork, MemorySnapshotStore, type Transport } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import type { Run } from '../../../../src/testing/suites/conformance.js'
import { testLogStore } from '../../../../src/testing/suites/log-store-suite.js'
import { testSnapshotStore } from '../../../../src/testing/suites/snapshot-store-suite.js'
import { testTransport } from '../../../../src/testing/suites/transport-suite.js'
import { recordWarnings } from '../../../support/process-warnings.js'

/** Runs only the case whose name contains `words`. */
async function runCase<F>(suite: (factory: F, run: Run) => Promise<void>, factory: F, words: string): Promise<void> {
  const bodies: (() => Promise<void>)[] = []
  await suite(factory, (name, body) => name.includes(words) && bodies.push(body))
  await bodies[0]!()
}

function factoryOf<Store>(store: Store) {
  return () => ({ create: async () => store, reopen: async () => store })
}

function without<Value>(field: string, value: Value): Value {
  return JSON.parse(JSON.stringify(value, (key, each) => (key === field ? undefined : each)))
}

describe('testSnapshotStore', () => {
  function testLosing(field: string): Promise<void> {
    const store = new MemorySnapshotStore()
    const create = store.create.bind(store)
    store.create = (meta, source) => create(without(field, meta), source)
    return runCase(testSnapshotStore, factoryOf(store), 'an empty snapshot')
  }

  it.each(['storeId', 'addedAt'])('testSnapshotStore fails a store that loses %s', async (field) => {
    await expect(testLosing(field)).rejects.toThrow('meta: expected')
  })

  it('testSnapshotStore warns of a store that loses stateVersion', async () => {
    const warnings = recordWarnings()
    await testLosing('stateVersion')
    expect(warnings).toEqual([expect.stringMatching(/snapshot store loses .*stateVersion.*replicas differ/)])
  })

  it('testSnapshotStore warns once of a store that loses termHistory, and not of a correct one', async () => {
    const warnings = recordWarnings()
    await testLosing('nothing')
    expect(warnings).toEqual([])
    await testLosing('termHistory')
    expect(warnings).toEqual([expect.stringMatching(/termHistory.*committed entries.*store the whole meta/)])
  })

  it('testSnapshotStore fails a store that does not verify a resumed snapshot', async () => {
    const store = new MemorySnapshotStore()
    const create = store.create.bind(store)
    store.create = async (meta, source) => {
      const sink = await create(meta, source)
      if (sink.writtenBytes > 0) sink.commit = async () => ({ meta, ...source!, async *read() {} })
      return sink
    }
    await expect(runCase(testSnapshotStore, factoryOf(store), 'resuming')).rejects.toThrow('beginning is damaged')
  })

  it('testSnapshotStore does not require a store to resume', async () => {
    const create = async () => new MemorySnapshotStore()
    await expect(runCase(testSnapshotStore, () => ({ create, reopen: create }), 'resuming')).resolves.toBeUndefined()
  })
})

describe('testLogStore', () => {
  it.each<[string, (write: LogMarkers['write']) => LogMarkers['write']]>([
    ['are never stored', () => async () => undefined],
    ['are never deleted', (write) => (name, text) => write(name, text ?? '')],
    ['share one name', (write) => (_, text) => write('known-commit', text)],
  ])('testLogStore warns of a store whose markers %s', async (_, change) => {
    const warnings = recordWarnings()
    const store = new MemoryLogStore()
    store.markers.write = change(store.markers.write.bind(store.markers))
    await runCase(testLogStore, factoryOf(store), 'markers')
    expect(warnings).toEqual([expect.stringMatching(/loses markers .*: expected.*rolled back/)])
  })

  it('testLogStore fails a store that reads session entries as commands', async () => {
    const store = new MemoryLogStore()
    const read = store.read.bind(store)
    store.read = async (...range) =>
      (await read(...range)).map((entry) => (entry.type === 'session' ? { ...entry, type: 'command' } : entry))
    await expect(runCase(testLogStore, factoryOf(store), 'entries keep')).rejects.toThrow('"session"')
  })
})

describe('testTransport', () => {
  type Sent = Parameters<Transport['send']>

  function testSending(change: (...sent: Sent) => Sent, words: string): Promise<void> {
    const network = new MemoryNetwork()
    const transportOf = async (id: string) => {
      const transport = network.transport(id)
      const send = transport.send.bind(transport)
      transport.send = (to, message) => send(...change(to, message))
      return { transport, address: id }
    }
    return runCase(testTransport, async () => ({ transport: transportOf }), words)
  }

  it("testTransport warns of a transport that loses a snapshot's stateVersion", async () => {
    const warnings = recordWarnings()
    const lose = (...[to, message]: Sent): Sent =>
      'meta' in message ? [to, { ...message, meta: without('stateVersion', message.meta) }] : [to, message]
    await testSending(lose, 'every type')
    expect(warnings).toEqual([expect.stringMatching(/transport loses .*stateVersion.*replicas differ/)])
  })

  it('testTransport warns of a transport that ignores the dialled id, and not of a correct one', async () => {
    const warnings = recordWarnings()
    await testSending((...sent) => sent, 'another node')
    expect(warnings).toEqual([])
    await testSending((to, message) => [{ ...to, id: to.address! }, message], 'another node')
    expect(warnings).toEqual([expect.stringContaining('the id that you dialled')])
  })
})
