// The hint that goes with a refused hello comes from a peer, so every field is checked.
import { expect, test } from 'vitest'
import { decodeHint, encodeHint, type RefusalHint } from '../../../../src/node/identity/refusal-hint.js'

const longest: RefusalHint = {
  ...{ type: 'otherCluster', nodeId: 'n'.repeat(64), storeId: 's'.repeat(64), nonce: 'x'.repeat(64) },
  ...{ hasSameClusterId: false, isDiskless: false, hasLeader: true },
}

test.each<RefusalHint>([longest, { type: 'join', address: `${'h'.repeat(253)}:65535` }])(
  'a refusal hint of type $type with the longest fields survives encoding',
  (hint) => expect(decodeHint(encodeHint(hint) ?? '')).toEqual(hint),
)

test('a hint that is too long for a refusal frame, or not ASCII, is not sent', () => {
  expect(encodeHint({ type: 'join', address: 'h'.repeat(500) })).toBeUndefined()
  expect(encodeHint({ type: 'join', address: 'höst:1' })).toBeUndefined()
})

test.each([
  '',
  'null',
  '[',
  '{"type":"of a later release"}',
  '{"type":"join"}',
  '{"type":"join","address":7}',
  '{"type":"join","address":"a:1\\nERROR forged"}',
  JSON.stringify({ ...longest, nodeId: 'no id' }),
  JSON.stringify({ ...longest, nonce: '' }),
])('the malformed refusal hint %j is ignored', (text) => expect(decodeHint(text)).toBeNull())
