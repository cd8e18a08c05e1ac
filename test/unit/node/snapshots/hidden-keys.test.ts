// A key of the state may be a token or an address, so no report of a failed snapshot names one (H110).
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { once } from 'node:events'
import { inspect } from 'node:util'
import { combine, createStateMachine, type SnapshotContext } from 'helios-raft'
import { statusPage } from 'helios-raft/status-page'
import { describe, expect, it, onTestFinished } from 'vitest'
import { createRestarts } from '../replicated/restarts.js'

type Change = (state: Record<string, any>) => unknown

const TOKEN = 'tok_5f2c'
const LINK = new URL('file:///')
const addLogin: Change = ({ logins }) => (logins[TOKEN] = { link: LINK })

const machineOf = (change: Change, concurrentSnapshots = false) =>
  createStateMachine({
    initialState: { logins: {}, byId: new Map(), list: [] },
    apply: (state, _: null) => void change(state),
    concurrentSnapshots,
  })

const PROBLEMS: [string, Change][] = [
  ['state.logins[…][…] is a URL', addLogin],
  ['state[…] is a URL', (state) => (state[TOKEN] = LINK)],
  ['state.logins[…] is a URL', ({ logins }) => (logins.list = LINK)],
  ['state.list[0][…] is a function', ({ list }) => list.push({ [TOKEN]() {} })],
  ['state.list[…] is a URL', ({ list }) => (list[TOKEN] = LINK)],
  ['state.byId has an added property', ({ byId }) => (byId[TOKEN] = 1)],
  ['state.logins has an accessor or hidden property', ({ logins }) => Object.defineProperty(logins, TOKEN, {})],
]

describe.each([false, true])('concurrentSnapshots: %s', (isConcurrent) => {
  it.each(PROBLEMS)('the error, log and status of a failed snapshot say only that %s', async (problem, change) => {
    const { start, warnings } = createRestarts()
    const node = await start(machineOf(change, isConcurrent))
    await node.propose(null)
    const error = await node.takeSnapshot().catch((thrown) => thrown)
    for (const report of [inspect(error), warnings.join(), JSON.stringify(node.status())]) {
      expect(report).toContain(problem)
      expect(report).not.toContain(TOKEN)
    }
  })
})

it('the status page names no key of a part whose wrapper passes on its own signal', async () => {
  const inner = machineOf(addLogin)
  const snapshot = (context: SnapshotContext) => inner.snapshot({ ...context, signal: new AbortController().signal })
  const node = await createRestarts().start(combine({ users: { ...inner, snapshot } }))
  const page = statusPage(node)
  const server = createServer((request, response) => void page(request, response)).listen(0, '127.0.0.1')
  onTestFinished(() => server[Symbol.asyncDispose]())
  await once(server, 'listening')
  await node.propose({ part: 'users', command: null })
  await expect(node.takeSnapshot()).rejects.toThrow('is a URL')

  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
  const html = await response.text()
  expect(html).toContain('state.logins[…][…] is a URL')
  expect(html).not.toContain(TOKEN)
})
