// Fuzz targets for parsing HTTP requests and their signatures.
import { HttpError } from '../../../dist/admin/http-error.js'
import { formatProof, parseProof } from '../../../dist/net/signature.js'
import { idempotencyKeyOf } from '../../../dist/http/idempotent-write.js'
import { conditionOf, keyOf, readOptionsOf, valueOf } from '../../../dist/http/kv-request.js'
import { expectRoundTrip, type FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'

const isHttpError = (error: unknown): boolean => error instanceof HttpError && error.status === 400

const keys: FuzzTarget = {
  name: 'http-keys',
  samples: () => ['/kv/a%20b%2Fc', '/kv/%C3%9F'].map((path) => Buffer.from(path)),
  words: ['%', '%00', '%FF', '%E2%82', '/', '..'],
  feed: (input) => void keyOf(Buffer.from(input).toString('latin1')),
  isRefusal: isHttpError,
}

const bodies: FuzzTarget = {
  name: 'http-bodies',
  samples: () => ['{"value":"text","ttl":"1h30m"}', '{"value":""}'].map((body) => Buffer.from(body)),
  words: ['"value":', '"ttl":', 'null', '{}', '"1.5s"', '99999999d'],
  feed: (input) => void valueOf('application/json', input),
  isRefusal: isHttpError,
}

/** The input has one line each for the query string, If-Match, If-None-Match and Idempotency-Key. */
const headers: FuzzTarget = {
  name: 'http-headers',
  samples: () =>
    ['consistency=local&min_index=4&max_staleness=1s\n"42"\n\n7f3a', '\n\n*\n'].map((text) => Buffer.from(text)),
  words: ['&', '=', '*', '"', 'W/', '\n', 'lease', '1e3'],
  feed(input) {
    const [query = '', ifMatch, ifNoneMatch, key] = Buffer.from(input).toString('latin1').split('\n')
    readOptionsOf(new URLSearchParams(query), 'linearizable')
    conditionOf(ifMatch || undefined, ifNoneMatch || undefined)
    idempotencyKeyOf(key || undefined)
  },
  isRefusal: isHttpError,
}

const PROOF = { user: 'default', to: 'node-1', challenge: '1f.00.ab', nonce: '0a1b', mac: '0f'.repeat(32) }

const signatures: FuzzTarget = {
  name: 'request-signatures',
  samples: () => [PROOF, { ...PROOF, user: 'ann&=%', to: '' }].map((proof) => Buffer.from(formatProof(proof))),
  words: ['&', '=', '%00', 'user=', 'mac='],
  feed(input) {
    const proof = parseProof(Buffer.from(input).toString())
    if (proof === null) return 'refused'
    const decode = (bytes: Uint8Array): typeof proof | null => parseProof(Buffer.from(bytes).toString())
    return expectRoundTrip<typeof proof | null>(proof, () => Buffer.from(formatProof(proof)), decode)
  },
  isRefusal: () => false,
}

export const REQUEST_TARGETS: readonly FuzzTarget[] = [keys, bodies, headers, signatures]
