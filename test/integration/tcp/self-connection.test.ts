// A dial that connects to itself counts as refused, and leaves the port free for the absent member.
import { expect, it, onTestFinished } from 'vitest'
import { has } from '../../support/facilities.js'
import { lingersOn, selfConnectingPort } from '../../support/self-connections.js'
import { control, Node, until } from './support.js'

it.runIf(has('linux')).each([
  ['a plain', {}],
  ['an encrypted', { secret: 'a secret of more than sixteen characters' }],
])('%s dial that connects to itself is reported as refused, and leaves no TIME-WAIT', async (_, credentials) => {
  const port = await selfConnectingPort()
  const a = new Node('a', credentials)
  onTestFinished(() => a.transport.stop())
  await a.transport.start(a)
  a.transport.send({ id: 'b', address: `127.0.0.1:${port}` }, control(1))
  await until(() => a.warnings.length > 0, 'the dial has failed')
  await a.transport.stop()
  expect(a.warnings[0]).toContain('ECONNREFUSED')
  expect(lingersOn(port)).toBe(false)
})
