// Which failures of a probe prove that a member's process has exited.
import { expect, it } from 'vitest'
import { NodeLog } from '../../../../src/node/log/node-log.js'
import { Peers } from '../../../../src/node/peers/peers.js'
import { InitialSupport } from '../../../../src/node/versions/initial-support.js'
import { FakeRuntime, NO_TRANSPORT } from '../../../support/fake-runtime.js'
import { memberIdentity } from '../identity/store-identities.js'

it.each([
  ['ECONNREFUSED', true],
  ['ETIMEDOUT', false],
  ['EHOSTUNREACH', false],
  ['EAI_AGAIN', false],
])("a custom transport's error %s shows that a member is absent: %s", async (code, isAbsent) => {
  const runtime = new FakeRuntime({ transport: { ...NO_TRANSPORT, whoIsAt: () => Promise.reject(new Error(code)) } })
  runtime.configuration = { members: [{ id: 'b', address: 'b', suffrage: 'voter' }], votersOutgoing: [] }
  const peers = new Peers(runtime, memberIdentity, new NodeLog(runtime, 0, undefined), new InitialSupport(runtime))
  expect(await peers.isAbsent('b')).toBe(isAbsent)
})
