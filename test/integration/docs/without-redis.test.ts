// The samples in the guide to replacing Redis work, and the shop's README quotes its code correctly.
import express from 'express'
import { fastify } from 'fastify'
import type { Cluster } from 'helios-raft/cluster'
import { afterEach, expect, it } from 'vitest'
import { tableWith } from '../../unit/docs/pages.js'
import { read } from '../../unit/docs/references.js'
import { importExample } from './guide-examples.js'
import { cleanUp } from './samples.js'
import { serveExpress, serveFastify, threeMembers, times, Visitor } from '../cluster/web/site.js'

const members = threeMembers()
afterEach(cleanUp)

type Use = (app: unknown, cluster: Cluster, secret: string) => Promise<void> | void
type Sample = Record<'inExpress' | 'inFastify', Use> & {
  loginGuard(cluster: Cluster): (user: string) => Promise<boolean>
}

/** Starts one Express and one Fastify site that count visits per session. */
async function sitesWith({ inExpress, inFastify }: Sample): Promise<string[]> {
  const secret = 'a secret that is long enough for both'
  const visit = ({ session = {} }: { session?: object }): string => {
    const kept = session as { visits?: number }
    kept.visits = (kept.visits ?? 0) + 1
    return String(kept.visits)
  }
  const one = express()
  const other = fastify()
  await inExpress(one, members[0]!, secret)
  await inFastify(other, members[1]!, secret)
  one.get('/', (request, response) => void response.send(visit(request)))
  other.get('/', visit)
  return [await serveExpress(one), await serveFastify(other)]
}

it("the session code sample in the guide to replacing Redis keeps a visitor's session across requests", async () => {
  for (const url of await sitesWith((await importExample('web/sessions.mjs')) as Sample)) {
    expect(await new Visitor([url]).read('/', '/')).toEqual(['1', '2'])
  }
})

it("the rate limit code sample in the guide to replacing Redis counts requests, and blocks a user's sixth login attempt", async () => {
  const sample = (await importExample('web/limits.mjs')) as Sample
  for (const url of await sitesWith(sample)) {
    expect((await new Visitor([url]).open('/')).headers.get('x-ratelimit-remaining')).toBe('99')
  }
  const mayTry = sample.loginGuard(members[2]!)
  expect(await Promise.all(times(6, 'ada').map(mayTry))).toEqual([...times(5, true), false])
})

it("the code that the shop's README quotes exists in shop.mjs", () => {
  const cells = tableWith('examples/shop/README.md', 'redlock').map(([, code = '']) => code)
  const starts = cells.flatMap((cell) => [...cell.matchAll(/`([^`…]+)[^`]*`/g)].map(([, start = '']) => start))
  expect(starts).not.toEqual([])
  expect(starts.filter((start) => !read('examples/shop/shop.mjs').includes(start))).toEqual([])
})
