// The OpenAPI document matches the routes: it lists all of them, and no parameter or condition that they reject.
import { expect, it } from 'vitest'
import { httpAppOf, SingleNode } from './single-node.js'

interface Parameter {
  readonly name: string
  readonly in: 'path' | 'query' | 'header'
}

const app = httpAppOf(new SingleNode(), () => {})
const ask = (method: string, path: string, headers: Record<string, string> = {}) =>
  app.request(`http://127.0.0.1:8080${path}`, { method, headers: { Host: 'localhost', ...headers } })

/** Returns the response body, or cancels it if it is an endless event stream. */
async function textOf(response: Response): Promise<string> {
  if (response.headers.get('Content-Type') !== 'text/event-stream') return await response.text()
  await response.body?.cancel()
  return ''
}

async function operations() {
  const { paths } = (await (await ask('GET', '/openapi.json')).json()) as { paths: Record<string, Record<string, any>> }
  return Object.entries(paths).flatMap(([path, { parameters: _, ...methods }]) =>
    Object.entries(methods).map(([method, { parameters }]) => {
      return { path, method: method.toUpperCase(), parameters: parameters as readonly Parameter[] }
    }),
  )
}

it('GET /openapi.json lists exactly the existing routes', async () => {
  const routes = app.routes.filter(({ method, path }) => method !== 'ALL' && path !== '/*')
  const existing = new Set(routes.map(({ method, path }) => `${method} ${path.replace(/:(\w+)(?:\{.*\})?/g, '{$1}')}`))
  expect((await operations()).map(({ method, path }) => `${method} ${path}`).sort()).toEqual([...existing].sort())
})

it('GET /openapi.json lists the parameters and conditional headers that each route supports', {
  tags: 'slow',
}, async () => {
  const known = (await operations()).flatMap(({ parameters }) => parameters)
  // Probes accept any parameter that a monitor adds.
  const strict = (await operations()).filter(({ path }) => !['/healthz', '/readyz', '/version'].includes(path))
  for (const { method, path, parameters } of strict) {
    for (const { name, in: place } of known) {
      const isQuery = place === 'query'
      const response = await ask(
        method,
        `${path.replace(/[{}]/g, '')}${isQuery ? `?${name}=` : ''}`,
        isQuery ? {} : { [name]: '' },
      )
      const isRefused = /unknown query parameter|has no effect/.test(await textOf(response))
      const isListed = parameters.some((parameter) => parameter.name === name)
      // A GET may carry any conditional header that only serves to skip the response body.
      if (isListed || isQuery || method !== 'GET') {
        expect([method, path, name, isRefused]).toEqual([method, path, name, !isListed])
      }
    }
  }
})

it('the response schemas in GET /openapi.json match the actual responses', async () => {
  const document = (await (await ask('GET', '/openapi.json')).json()) as any
  const write = { method: 'PUT', headers: { Host: 'localhost' }, body: '{"value":"1"}' }
  const answers = [
    [await app.request('http://127.0.0.1:8080/kv/a', write), 'Written'],
    [await ask('GET', '/kv/a'), 'Value'],
    [await ask('GET', '/kv'), 'Values'],
    [await ask('GET', '/kv/none'), 'Error'],
    [await ask('DELETE', '/kv/a'), 'Deleted'],
    [await ask('GET', '/healthz'), 'Health'],
    [await ask('GET', '/version'), 'Version'],
    [await ask('POST', '/admin/snapshot'), 'Snapshot'],
  ] as const
  for (const [answer, name] of answers) {
    const fields = Object.keys((await answer.json()) as object).sort()
    expect([name, fields]).toEqual([name, [...document.components.schemas[name].required].sort()])
  }
})
