// JSON schemas of the HTTP requests and responses, for the OpenAPI document.

const TEXT = { type: 'string' }
const FLAG = { type: 'boolean' }
const INDEX = { type: 'integer', description: 'Index of an entry of the log' }
const ADDRESS = { type: 'string', description: 'host:port' }

/** Fields of a value in a read response. */
const READ = {
  value: { type: 'string', description: 'Text; base64 if encoding says so' },
  encoding: { const: 'base64' },
  index: INDEX,
  expiresAt: { type: ['string', 'null'], format: 'date-time' },
}
const MEMBER = {
  id: TEXT,
  address: ADDRESS,
  suffrage: { enum: ['voter', 'learner'] },
  metadata: { type: 'object', additionalProperties: TEXT },
}

export const SCHEMAS: Readonly<Record<string, object>> = {
  Value: allOf({ key: TEXT, ...READ }, 'encoding'),
  Values: allOf({
    keys: {
      type: 'array',
      items: allOf({ key: TEXT, keyEncoding: { const: 'base64' }, ...READ }, 'keyEncoding', 'encoding'),
    },
    next: { type: ['string', 'null'], description: 'Address of the next page' },
  }),
  NewValue: allOf({ value: TEXT, ttl: { type: 'string', examples: ['5m'] } }, 'ttl'),
  Written: allOf({ key: TEXT, index: INDEX, created: FLAG }),
  Deleted: allOf({ deleted: FLAG }),
  Health: allOf({ status: TEXT }),
  Version: allOf({ name: TEXT, version: TEXT, node: TEXT }),
  Status: allOf({ id: TEXT, role: TEXT, currentTerm: { type: 'integer' }, commitIndex: INDEX, explanation: TEXT }),
  Member: allOf(MEMBER, 'metadata'),
  /** Null if the member was removed concurrently. */
  ChangedMember: { anyOf: [{ $ref: '#/components/schemas/Member' }, { type: 'null' }] },
  NewMember: allOf(MEMBER, 'suffrage', 'metadata'),
  NewAddress: allOf({ address: ADDRESS }),
  Members: allOf({ leader: { type: ['string', 'null'] }, nodes: { type: 'array', items: { type: 'object' } } }),
  Removed: allOf({ removed: FLAG }),
  NextLeader: allOf({ to: { type: 'string', description: 'Id of a voter; without it the best one' } }, 'to'),
  Leader: allOf({ leader: { type: ['string', 'null'] } }),
  Snapshot: allOf({ index: INDEX, term: { type: 'integer' } }),
  Document: { type: 'object' },
  Error: allOf({
    error: allOf({
      code: TEXT,
      message: TEXT,
      outcome: { enum: ['rejected', 'unknown'], description: 'unknown: a write may have been applied' },
      leader: { type: ['object', 'null'], properties: { id: TEXT, http: { type: ['string', 'null'] } } },
    }),
  }),
}

/**
 * Returns an object schema with the given properties.
 * @param optional - the properties that are not required
 */
function allOf(properties: Readonly<Record<string, object>>, ...optional: readonly string[]): object {
  return { type: 'object', properties, required: Object.keys(properties).filter((name) => !optional.includes(name)) }
}
