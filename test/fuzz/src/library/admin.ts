// Fuzz targets for what the admin handler parses: the body of a call, and a token file.
import { validateHeaderValue } from 'node:http'
import { MAX_TIMEOUT_MS } from '../../../../dist/admin/protocol.js'
import { parseBody } from '../../../../dist/admin/request-body.js'
import { isAuthorized, tokensOf } from '../../../../dist/admin/tokens.js'
import { isRaftError } from '../../../../dist/base/errors.js'
import { resolveMember } from '../../../../dist/node/options/member-spec.js'
import { expect, type FuzzTarget } from '../harness/target.js'

const FIELDS = ['id', 'address', 'suffrage', 'metadata', 'force']
const TOKEN = '4f9c2a7be1d04c55a3e86b7f0d12c9aa'

const isRefusal = (error: unknown): boolean => isRaftError(error, 'RAFT_INVALID_OPTION')

const adminBodies: FuzzTarget = {
  name: 'admin-bodies',
  samples: () =>
    [
      { id: 'd', address: '10.0.0.4:7000', suffrage: 'learner', metadata: { http: '10.0.0.4:8080' }, timeoutMs: 5_000 },
      { id: 'node-2', address: 'b', force: true },
    ].map((body) => Buffer.from(JSON.stringify(body))),
  words: [
    '"__proto__":',
    '"toString":',
    '"timeoutMs":',
    '"then":',
    'null',
    '[]',
    '{}',
    '1e999',
    '-1',
    '\\ud800',
    '\ufeff',
  ],
  feed(input) {
    const { timeoutMs, force = false, ...member } = parseBody(input, FIELDS)
    expect(timeoutMs >= 1 && timeoutMs <= MAX_TIMEOUT_MS, 'a call has no valid deadline')
    expect(typeof force === 'boolean', 'force is not a boolean')
    resolveMember(member, 'addMember')
  },
  isRefusal,
}

const adminTokens: FuzzTarget = {
  name: 'admin-tokens',
  samples: () => [Buffer.from(`${TOKEN}\r\nZm9vYmFy+/ZmFzdGVyIQ==\n`), Buffer.from(`\ufeff${TOKEN}\r\n`)],
  words: ['\r', '\n', ' ', '#', '${', '}', '\ufeff', '\u00a0'],
  feed(input) {
    const tokens = tokensOf(input, 'the token')
    expect(!isAuthorized(undefined, tokens) && !isAuthorized('Bearer ', tokens), 'a request needs no token')
    for (const token of tokens.slice(0, 4)) {
      validateHeaderValue('Authorization', token)
      expect(token.length >= 16, 'a short token is accepted')
      expect(isAuthorized(`Bearer ${token}`, tokens), 'a valid token is refused')
    }
  },
  isRefusal,
}

export const ADMIN_TARGETS: readonly FuzzTarget[] = [adminBodies, adminTokens]
