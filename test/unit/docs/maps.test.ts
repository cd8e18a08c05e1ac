// Checks the documented limits of replicated maps against the code.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { HISTORY_BYTES } from '../../../src/cluster/state/maps/history.js'
import { MAP_LIMITS, MAX_EXPIRIES_PER_ENTRY } from '../../../src/cluster/state/maps/limits.js'

const page = readFileSync(new URL('../../../docs/reference/limits.md', import.meta.url), 'utf8')
const count = (value: number): string => value.toLocaleString('en-US')
const mebibytes = (bytes: number): string => `${bytes / 1024 ** 2} MiB`

it('limits.md lists the actual limits of replicated maps', () => {
  const { maps, keys, bytes, keysOfProcess, valueBytes } = MAP_LIMITS
  const expected = {
    'one value': `${count(valueBytes)} bytes as MessagePack`,
    'keys of all maps': count(keys),
    '`maps`': `\`mapBytes\` | ${mebibytes(bytes)}`,
    '`mapNames`': `${count(maps)}; 16 more for login sessions`,
    '`ephemeral` keys per process': count(keysOfProcess),
    expirations: `${count(MAX_EXPIRIES_PER_ENTRY)} per log entry; a million take a minute`,
    'history for watchers': `${mebibytes(HISTORY_BYTES)}, at most an eighth of \`memoryBytes\`, split evenly among maps`,
  }
  for (const [what, bound] of Object.entries(expected)) expect(page).toContain(`\n| ${what} | ${bound} |`)
})
