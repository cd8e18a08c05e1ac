// The /admin routes: JSON endpoints for listing and managing the members. They work on any node: membership changes go
// through Raft, and the rest is forwarded to the leader. Stateless.
import type { MemberSpec } from 'helios-raft'
import type { Context, Hono } from 'hono'
import type { Administration } from '../admin/administration.js'
import { FORWARDED_BY } from '../admin/forward-to-leader.js'
import { addressesOf } from '../node/addresses.js'
import type { HttpAppOptions } from './app-options.js'
import { badRequest, HttpError } from '../admin/http-error.js'
import { withAtlasDiskAdvice } from '../log/disk-advice.js'
import { writeRefusalsOf } from '../node/write-refusals.js'
import { allowOnly } from './allow-only.js'
import { bodyOf } from './request-body.js'

/** Maximum body size of an admin request. */
const ADMIN_BODY_BYTES = 4_096

/** Registers the /admin routes. */
export function addAdminRoutes(app: Hono, options: HttpAppOptions): void {
  const { admin, node, writer, version, diskRoom, descriptors } = options
  app.get('/admin/status', allowOnly(), async (c) => {
    const disk = (await diskRoom?.()) ?? null
    const status = withAtlasDiskAdvice(node.status())
    // An object without a prototype, because ids come from the log (H103).
    const addresses = status.configuration.members.map((member) => [member.id, addressesOf(member)] as const)
    return c.json({
      version,
      disk,
      refusals: descriptors?.refusals ?? null,
      writeRefusals: writeRefusalsOf(writer.room, status),
      addresses: Object.assign(Object.create(null) as object, Object.fromEntries(addresses)),
      ...status,
    })
  })
  app.get('/admin/nodes', allowOnly(), async (c) =>
    c.json(await admin.members(c.req.header(FORWARDED_BY) !== undefined)),
  )
  app.post('/admin/nodes', allowOnly(), async (c) => {
    const { member, isNew } = await admin.add(memberOf(await textOf(c)))
    return c.json(member, isNew ? 201 : 200)
  })
  app.delete('/admin/nodes/:id', allowOnly({ parameters: ['force'] }), async (c) => {
    await admin.remove(c.req.param('id'), { force: forceOf(c) })
    return c.json({ removed: true })
  })
  app.patch('/admin/nodes/:id', allowOnly(), async (c) => {
    const example = '{"address":"localhost:8084"}'
    const { address } = fieldsOf(await textOf(c), ['address'], example)
    if (typeof address !== 'string') throw badRequest(`"address" is needed, a string: send ${example}`)
    return c.json(await admin.update(c.req.param('id'), address))
  })
  app.post('/admin/nodes/:id/promote', allowOnly(), async (c) => {
    await textOf(c)
    return c.json(await admin.promote(c.req.param('id')))
  })
  app.post('/admin/nodes/:id/demote', allowOnly(), async (c) => {
    await textOf(c)
    return c.json(await admin.demote(c.req.param('id')))
  })
  app.post('/admin/transfer', allowOnly(), (c) => transferLeadership(c, admin))
  app.post('/admin/snapshot', allowOnly(), async (c) => {
    await textOf(c)
    const { lastIncludedIndex, lastIncludedTerm } = await admin.snapshot()
    return c.json({ index: lastIncludedIndex, term: lastIncludedTerm })
  })
}

/** Allowed methods by path, for the `Allow` header of a 405 response. */
export const ADMIN_METHODS: readonly (readonly [path: string, methods: string])[] = [
  ['/admin/status', 'GET, HEAD'],
  ['/admin/nodes', 'GET, HEAD, POST'],
  ['/admin/nodes/:id', 'DELETE, PATCH'],
  ['/admin/nodes/:id/promote', 'POST'],
  ['/admin/nodes/:id/demote', 'POST'],
  ['/admin/transfer', 'POST'],
  ['/admin/snapshot', 'POST'],
]

async function transferLeadership(c: Context, admin: Administration): Promise<Response> {
  const { to } = fieldsOf(await textOf(c), ['to'], '{"to":"node2"}, or nothing')
  if (to !== undefined && typeof to !== 'string') throw badRequest('"to" must be the id of a node, a string')
  return c.json({ leader: await admin.transfer(to, c.req.header(FORWARDED_BY) !== undefined) })
}

function forceOf(c: Context): boolean {
  const force = c.req.query('force') ?? 'false'
  if (force !== 'true' && force !== 'false') throw badRequest(`force is ${JSON.stringify(force)}: use true or false`)
  return force === 'true'
}

function memberOf(text: string): MemberSpec {
  const example = '{"id":"node4","address":"localhost:8084"}'
  const { id, address, suffrage, metadata } = fieldsOf(text, ['id', 'address', 'suffrage', 'metadata'], example)
  if (typeof id !== 'string' || typeof address !== 'string') {
    throw badRequest(`"id" and "address" are needed, both strings: send ${example}`)
  }
  if (suffrage !== undefined && suffrage !== 'voter' && suffrage !== 'learner') {
    throw badRequest('"suffrage" must be "voter" or "learner"')
  }
  if (metadata !== undefined && !isRecordOfStrings(metadata)) throw badRequest('"metadata" must hold strings only')
  return { id, address, suffrage, metadata }
}

/** Parses a JSON object and rejects unknown fields. An empty body counts as an empty object. */
function fieldsOf<Name extends string>(
  text: string,
  names: readonly Name[],
  example: string,
): Readonly<Partial<Record<Name, unknown>>> {
  if (text === '') return {} as Readonly<Partial<Record<Name, unknown>>>
  let body: unknown
  try {
    body = JSON.parse(text)
  } catch {
    throw badRequest(`the body is not JSON: send ${example}`)
  }
  if (typeof body !== 'object' || body === null || Array.isArray(body)) {
    throw badRequest(`the body is not a JSON object: send ${example}`)
  }
  const unknown = Object.keys(body).find((name) => !(names as readonly string[]).includes(name))
  if (unknown !== undefined) {
    throw badRequest(`the body has an unknown field ${JSON.stringify(unknown)}: send ${example}`)
  }
  return body as Readonly<Partial<Record<Name, unknown>>>
}

function isRecordOfStrings(value: unknown): value is Record<string, string> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  return Object.values(value).every((each) => typeof each === 'string')
}

async function textOf(c: Context): Promise<string> {
  return new TextDecoder().decode(await bodyOf(c, { maxBytes: ADMIN_BODY_BYTES, refuse: refuseSize }))
}

function refuseSize(): never {
  throw new HttpError(413, 'RAFT_TOO_LARGE', `the body is larger than the limit of ${ADMIN_BODY_BYTES} bytes`)
}
