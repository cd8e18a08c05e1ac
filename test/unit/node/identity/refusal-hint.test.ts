// Tests the hint that a peer sends to explain why it refused a handshake. It comes from the network, so every field is
// validated.
import { expect, test } from 'vitest'
import { decodeHint, encodeHint, type RefusalHint } from '../../../../src/node/identity/refusal-hint.js'

const longest: RefusalHint = {
  type: 'otherCluster',
  nodeId: 'n'.repeat(64),
  storeId: 's'.repeat(64),
  nonce: 'x'.repeat(64),
  hasSameClusterId: false,
  isDiskless: false,
  hasLeader: true,
}

test.each<RefusalHint>([longest, { type: 'join', address: `${'h'.repeat(253)}:65535` }])(
  'the hint of type $type in a handshake refusal round-trips with fields of maximum length',
  (hint) => expect(decodeHint(encodeHint(hint) ?? '')).toEqual(hint),
)

test('a hint is left out of a handshake refusal if it is too long for the frame, or not ASCII', () => {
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
