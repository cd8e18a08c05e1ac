// GET /openapi.json: the routes as an OpenAPI document, for generating clients and pages. A test checks it against the routes.
import { SCHEMAS } from './openapi-schemas.js'

const JSON_TYPE = 'application/json'
const RAW_TYPE = 'application/octet-stream'
const RAW = { [RAW_TYPE]: {} }
const EVENTS_TYPE = 'text/event-stream'
const METRICS_TYPE = 'text/plain'

interface Operation {
  readonly summary: string
  /** Parameter names (keys of PARAMETERS), excluding path parameters. */
  readonly takes?: readonly string[]
  /** Request body schema, as a key of SCHEMAS. */
  readonly body?: string
  /** Response schema as a key of SCHEMAS, or the media type of a non-JSON response. */
  readonly answer: string
  /** Success status codes. @defaultValue [200] */
  readonly statuses?: readonly number[]
  /** Whether the value may also be sent as raw bytes instead of JSON. */
  readonly isRawToo?: boolean
}

const PARAMETERS: Readonly<Record<string, object>> = {
  prefix: query({ type: 'string' }, 'How the keys begin'),
  after: query({ type: 'string' }, 'Only keys after this one, in the order of their bytes'),
  from: query(
    { type: 'integer', minimum: 0 },
    'The first index; without it, what comes from now on. The header Last-Event-ID wins: events after that one',
  ),
  limit: query({ type: 'integer', minimum: 1, maximum: 1000, default: 100 }, 'Most keys of a page'),
  consistency: query({ enum: ['linearizable', 'lease', 'local'] }, 'How fresh the answer is'),
  min_index: query({ type: 'integer', minimum: 0 }, 'Waits until this node has applied that index'),
  max_staleness: query({ type: 'string', examples: ['1s'] }, 'Oldest state, with consistency=local'),
  ttl: query({ type: 'string', examples: ['5m'] }, 'When the key expires'),
  force: query({ type: 'boolean', default: false }, 'Also when too few of the other members are reachable'),
  verbose: query({ type: 'string' }, 'Says why, too'),
  'If-Match': header('ETags, one of which the key must have; * for any'),
  'If-None-Match': header('* for a key that must not exist; for a read the ETags that are known'),
  'Idempotency-Key': header('Requests with the same key are applied once'),
}

const READ = ['consistency', 'min_index', 'max_staleness']

const PATHS: Readonly<Record<string, Readonly<Record<string, Operation>>>> = {
  '/kv': { get: { summary: 'List keys', takes: ['prefix', 'after', 'limit', ...READ], answer: 'Values' } },
  '/kv/{key}': {
    get: { summary: 'Read a key', takes: [...READ, 'If-Match', 'If-None-Match'], answer: 'Value', isRawToo: true },
    put: {
      summary: 'Write a key',
      takes: ['ttl', 'If-Match', 'If-None-Match', 'Idempotency-Key'],
      body: 'NewValue',
      answer: 'Written',
      statuses: [200, 201],
      isRawToo: true,
    },
    delete: { summary: 'Delete a key', takes: ['If-Match', 'Idempotency-Key'], answer: 'Deleted' },
  },
  '/watch': {
    get: {
      summary:
        'Follow the changes of the keys. Each event has what one entry of the log has changed, and its index as id',
      takes: ['prefix', 'from'],
      answer: EVENTS_TYPE,
    },
  },
  '/admin/status': { get: { summary: 'The state of this node', answer: 'Status' } },
  '/admin/nodes': {
    get: { summary: 'The members, as the leader sees them', answer: 'Members' },
    post: { summary: 'Add a member', body: 'NewMember', answer: 'Member', statuses: [200, 201] },
  },
  '/admin/nodes/{id}': {
    patch: { summary: 'Tell where a member is now', body: 'NewAddress', answer: 'ChangedMember' },
    delete: { summary: 'Remove a member', takes: ['force'], answer: 'Removed' },
  },
  '/admin/nodes/{id}/promote': { post: { summary: 'Make a learner a voter', answer: 'ChangedMember' } },
  '/admin/nodes/{id}/demote': { post: { summary: 'Make a voter a learner', answer: 'ChangedMember' } },
  '/admin/transfer': { post: { summary: 'Hand leadership over', body: 'NextLeader', answer: 'Leader' } },
  '/admin/snapshot': { post: { summary: 'Take a snapshot on this node', answer: 'Snapshot' } },
  '/admin/backup': { get: { summary: 'The whole state, for atlasctl', answer: RAW_TYPE } },
  '/healthz': { get: { summary: 'Whether the node lives', answer: 'Health' } },
  '/readyz': { get: { summary: 'Whether the node serves clients', takes: ['verbose'], answer: 'Health' } },
  '/version': { get: { summary: 'What runs here', answer: 'Version' } },
  '/metrics': { get: { summary: 'Metrics for Prometheus', answer: METRICS_TYPE } },
  '/openapi.json': { get: { summary: 'This document', answer: 'Document' } },
}

export function openApi(version: string): object {
  const paths = Object.entries(PATHS).map(([path, operations]) => {
    const inPath = Array.from(path.matchAll(/\{(\w+)\}/g), ([, name]) => {
      return { name, in: 'path', required: true, schema: { type: 'string' } }
    })
    const described = Object.entries(operations).map(([method, operation]) => [method, describe(operation)])
    return [path, { ...(inPath.length === 0 ? {} : { parameters: inPath }), ...Object.fromEntries(described) }]
  })
  return {
    openapi: '3.1.0',
    info: { title: 'Atlas KV', version },
    // The empty entry allows anonymous access, for servers without a password.
    security: [{}, { password: [] }, { user: [] }],
    paths: Object.fromEntries(paths),
    components: {
      schemas: SCHEMAS,
      securitySchemes: { password: { type: 'http', scheme: 'bearer' }, user: { type: 'http', scheme: 'basic' } },
    },
  }
}

function describe({ summary, takes = [], body, answer, statuses = [200], isRawToo = false }: Operation): object {
  const raw = isRawToo ? RAW : {}
  const success = {
    description: summary,
    content: answer.includes('/') ? { [answer]: {} } : { ...json(answer), ...(body === undefined ? raw : {}) },
  }
  return {
    summary,
    parameters: takes.map((name) => ({ name, ...PARAMETERS[name] })),
    ...(body === undefined ? {} : { requestBody: { content: { ...json(body), ...raw } } }),
    responses: {
      ...Object.fromEntries(statuses.map((status) => [status, success])),
      default: { description: 'Nothing was done, except perhaps with status 504', content: json('Error') },
    },
  }
}

function json(schema: string): object {
  return { [JSON_TYPE]: { schema: { $ref: `#/components/schemas/${schema}` } } }
}

function query(schema: object, description: string): object {
  return { in: 'query', description, schema }
}

function header(description: string): object {
  return { in: 'header', description, schema: { type: 'string' } }
}
