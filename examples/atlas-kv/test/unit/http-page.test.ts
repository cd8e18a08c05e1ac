// The status page at `/` is served only to browsers with the read right.
import { statusPage } from 'helios-raft/status-page'
import { describe, expect, it } from 'vitest'
import { accessOfUsers, OPEN } from './access.js'
import { httpAppOf, SingleNode } from './single-node.js'

const BROWSER = { Accept: 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8' }
const connection = { incoming: { socket: { remoteAddress: '10.0.0.1' } } }
const basic = (pair: string) => ({ Authorization: `Basic ${Buffer.from(pair).toString('base64')}` })

function asked(access = OPEN) {
  const node = new SingleNode()
  const page = statusPage({ id: node.id, status: () => node.status(), on: (() => undefined) as never })
  const app = httpAppOf(node, (error) => expect(error).toBeUndefined(), access, { page })
  return async (headers: Record<string, string>, method = 'GET', path = '/') => {
    const request = { method, headers: { Host: '127.0.0.1:8080', ...headers } }
    const answer = await app.request(`http://127.0.0.1:8080${path}`, request, connection)
    return { status: answer.status, headers: answer.headers, text: await answer.text() }
  }
}

describe('the status page of Atlas KV', () => {
  it('GET / serves the status page to browsers', async () => {
    const ask = asked()
    const { status, headers, text } = await ask(BROWSER)
    expect([status, headers.get('Content-Type')]).toEqual([200, 'text/html; charset=utf-8'])
    expect(headers.get('Content-Security-Policy')).toMatch(/^default-src 'none'; /)
    expect(headers.get('Cache-Control')).toBe('no-store')
    expect(text).toMatch(/^<!doctype html>/)
    expect(await ask(BROWSER, 'HEAD')).toMatchObject({ status: 200, text: '' })
  })

  it('the status page is not served to non-browser clients, for other methods or at other paths', async () => {
    const ask = asked()
    const nothing = await ask({})
    expect([nothing.status, JSON.parse(nothing.text).error]).toEqual([
      404,
      expect.objectContaining({ code: 'NOT_FOUND', message: 'there is nothing at /' }),
    ])
    for (const headers of [{ Accept: '*/*' }, { Accept: 'application/json' }]) {
      expect(await ask(headers)).toMatchObject({ status: 404, text: nothing.text })
    }
    expect((await ask(BROWSER, 'POST')).status).toBe(404)
    expect((await ask(BROWSER, 'GET', '/index.html')).status).toBe(404)
  })

  it('the status page requires the read right, and a browser is prompted for credentials', async () => {
    const ask = asked(await accessOfUsers('ann read look'))
    const refused = await ask(BROWSER)
    expect([refused.status, refused.headers.get('WWW-Authenticate')]).toEqual([
      401,
      expect.stringMatching(/^Basic realm=/),
    ])
    expect(refused.text).not.toContain('node-1')
    expect((await ask({ ...BROWSER, ...basic('ann:look') })).status).toBe(200)
    // Nothing changes for non-browser clients: an unknown path requires the admin right.
    expect((await ask(basic('ann:look'))).status).toBe(403)
    expect((await ask(basic('default:secret'))).status).toBe(404)
  })

  it('the status page returns 403 for a foreign Host or Origin', async () => {
    const ask = asked()
    expect((await ask({ ...BROWSER, Host: 'evil.example' })).status).toBe(403)
    expect((await ask({ ...BROWSER, Origin: 'http://evil.example' })).status).toBe(403)
  })
})
