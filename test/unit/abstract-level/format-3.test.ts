// Format 3 of a LevelState. Its commands and snapshots stay in users' logs, so their bytes and effect must not change.
import { readFile } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { encodeBatch, type Pair, writeCommand } from '../../../src/abstract-level/write-command.js'
import { createTokens } from '../../support/expiring-tokens.js'
import { Driver } from '../../support/level-driver.js'

const GOLDEN = fileURLToPath(new URL('../../golden/level-state-3.txt', import.meta.url))
const KEYS = ['marked', 'later', 'permanent']

const batchOf = (pair: Pair) => [encodeBatch({ conditions: [], writes: [pair] })]

test('the commands and the snapshot of format 3 match the golden file', async () => {
  const driver = await Driver.open(createTokens())
  const deadline = { expiry: -(driver.now + 100), sizeBytes: 0, offset: 0 }
  const mark = writeCommand(batchOf(['tokens\0marked', null]), { type: 'mark' })
  const expire = writeCommand(batchOf(['tokens\0marked', Buffer.alloc(0), deadline]), { type: 'expire', markedAt: 2 })
  for (const command of [[['marked'], ['permanent']], mark, expire, [['later', { ttlMs: 200 }]]]) driver.apply(command)
  const snapshot = Buffer.concat(await Array.fromAsync(driver.state.snapshot()))
  const lines = Object.entries({ mark: mark.$level, expire: expire.$level, snapshot })
  await expect(lines.map(([name, bytes]) => `${name} ${bytes.toHex()}\n`).join('')).toMatchFileSnapshot(GOLDEN)
})

test('a state that is restored from a snapshot in format 3 keeps its deadlines, and honours ttlMs', async () => {
  const [, hex = ''] = /^snapshot (\w+)$/m.exec(await readFile(GOLDEN, 'utf8')) ?? []
  const driver = await Driver.open(createTokens())
  await driver.state.restore(Readable.from([Buffer.from(hex, 'hex')]))
  driver.index = 4
  driver.apply([['new', { ttlMs: 300 }]])
  await driver.commit()
  await driver.reopen()
  const left = [99, 1, 100, 100].map((ms) => {
    driver.now += ms
    driver.apply([])
    return [...KEYS, 'new'].filter((key) => driver.state.database('tokens').get(key) !== undefined).join()
  })
  expect(left).toEqual(['marked,later,permanent,new', 'later,permanent,new', 'permanent,new', 'permanent'])
})
