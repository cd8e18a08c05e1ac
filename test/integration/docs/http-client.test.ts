// The client of docs/how-to/call-from-another-process.md, against three members that serve the guide's application.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import type { RequestListener, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { createStateMachine } from 'helios-raft'
import { afterEach, expect, it } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { recordRun } from '../../unit/docs/check-report.js'
import { ServedNodes, serve } from '../admin/served-nodes.js'
import { importExample } from './guide-examples.js'
import { cleanUp, root, run } from './samples.js'

const { createClient } = (await importExample('sessions/client.mjs')) as any
const { createPayments } = (await importExample('sessions/payments.mjs')) as any
const { paymentsApp } = (await importExample('sessions/payments-app.mjs')) as any

async function payments() {
  const { nodes, network } = await ServedNodes.of('abc', () => ({ stateMachine: createPayments() }))
  const requests: string[] = []
  /** Serves a member's application. `fault` takes the place of sending its answer. */
  const urlOf = async (id: string, fault?: (response: ServerResponse) => unknown) => {
    const app: RequestListener = paymentsApp(nodes[id])
    const address = await serve((request, response) => {
      requests.push(id)
      if (fault) response.end = () => (fault(response), response)
      app(request, response)
    })
    return `http://${address}`
  }
  return { nodes, network, requests, urlOf }
}

afterEach(cleanUp)

it("the page's program pays once, however often it runs", { tags: 'slow' }, async () => {
  const page = 'docs/how-to/call-from-another-process.md'
  const [, code = ''] = /```js\n(import \{ createClient \}[^]*?)```/.exec(readFileSync(join(root, page), 'utf8')) ?? []
  const { urlOf } = await payments()
  const urls = [await urlOf('a'), await urlOf('b'), await urlOf('c')]
  const program = code.replace(/http:\/\/127\.0\.0\.1:\d+/g, () => urls.pop()!)
  const directory = tempDirectory()
  copyFileSync(join(root, 'examples/guides/sessions/client.mjs'), join(directory, 'client.mjs'))
  writeFileSync(join(directory, 'pay.mjs'), program)
  // The number is coloured if FORCE_COLOR is set.
  const paid = { code: 0, printed: expect.stringMatching(/^\{ total: (?:\W\[\d+m)?5\D/) }
  expect(await run(directory, ['pay.mjs'])).toEqual(paid)
  expect(await run(directory, ['pay.mjs'])).toEqual(paid)
  recordRun(page, code)
})

it.each<[string, (response: ServerResponse) => unknown]>([
  ['drops the connection', (response) => response.destroy()],
  ['never answers', () => {}],
  ['stalls within its answer', (response) => response.write('{')],
])(
  'a payment counts once if its member applies it and %s, and the client then stays with the next member',
  async (_, fault) => {
    const { requests, urlOf } = await payments()
    const post = createClient([await urlOf('a', fault), await urlOf('b')])
    expect(await post('/payments', { amount: 5 })).toEqual({ total: 5 })
    expect(await post('/payments', { amount: 5 })).toEqual({ total: 10 })
    expect(requests).toEqual(['a', 'b', 'b'])
  },
)

it('a key of null counts as none, so two payments with it both count', async () => {
  const { urlOf } = await payments()
  const post = createClient([await urlOf('a')])
  await post('/payments', { amount: 5 }, { key: null })
  expect(await post('/payments', { amount: 5 }, { key: null })).toEqual({ total: 10 })
})

it('the client passes a closed port and a stopped leader, and waits for the election', async () => {
  const { nodes, urlOf } = await payments()
  const [closed] = await freeAddresses(1)
  const post = createClient([`http://${closed}`, await urlOf('a'), await urlOf('b')])
  await nodes['a']!.stop({ transferMs: 0 })
  expect(await post('/payments', { amount: 5 })).toEqual({ total: 5 })
})

it('without a majority the client gives up with its key, with which a later call counts once', async () => {
  const { network, urlOf } = await payments()
  const post = createClient([await urlOf('a'), await urlOf('b')])
  network.partition(['a'], ['b'], ['c'])
  const error = await post('/payments', { amount: 5 }, { timeoutMs: 500 }).catch((thrown: unknown) => thrown)
  expect(error.message).toBe(`the outcome is unknown: retry with the key ${error.key}`)
  network.heal()
  expect(await post('/payments', { amount: 5 }, { key: error.key })).toEqual({ total: 5 })
  expect(await post('/payments', { amount: 1 })).toEqual({ total: 6 })
})

it("the client doesn't retry an invalid request, or a key that belongs to another one", async () => {
  const { requests, urlOf } = await payments()
  const post = createClient([await urlOf('a'), await urlOf('b')])
  await post('/payments', { amount: 5 }, { key: 'k' })
  await expect(post('/payments', { amount: 6 }, { key: 'k' })).rejects.toMatchObject({ status: 422 })
  await expect(post('/payments', { amount: '6' })).rejects.toMatchObject({ status: 400 })
  await expect(post('/payments', { amount: 6 }, { key: 'k'.repeat(125) })).rejects.toMatchObject({ status: 400 })
  await expect(post('/payments', { amount: 6 }, { key: 'a\nb' })).rejects.toThrow(TypeError)
  expect(requests).toEqual(['a', 'a', 'a', 'a'])
  expect(() => createClient([])).toThrow('at least one endpoint')
})

it("a payment that has run, but whose result wasn't kept, is answered with 410 and not with 400", async () => {
  const apply = (_: object, { fingerprint }: { fingerprint: string }) => ({ at: new Date(0), fingerprint })
  const { nodes } = await ServedNodes.of('abc', () => ({
    stateMachine: createStateMachine({ initialState: {}, apply }),
  }))
  const post = createClient([`http://${await serve(paymentsApp(nodes.a))}`])
  await post('/payments', { amount: 5 }, { key: 'order' })
  await expect(post('/payments', { amount: 5 }, { key: 'order' })).rejects.toMatchObject({ status: 410 })
  await expect(post('/payments', { amount: 5 }, { key: 'x'.repeat(200) })).rejects.toMatchObject({ status: 400 })
})
