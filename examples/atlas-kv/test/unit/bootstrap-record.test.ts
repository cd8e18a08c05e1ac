// The on-disk record of whether a node bootstrapped its cluster or joined it.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, it } from 'vitest'
import { readBootstrapRecord, writeBootstrapRecord } from '../../src/server/bootstrap-record.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

describe('the bootstrap record', () => {
  let directory: string

  beforeEach(() => {
    directory = tempDirectory('atlas-test-')
  })

  it('the file that records how a node entered its cluster stores the initial members, or null for a node that joined later', async () => {
    expect(readBootstrapRecord(directory)).toBeUndefined()
    expect(readBootstrapRecord(join(directory, 'nowhere'))).toBeUndefined()
    const founders = [{ id: 'node-1', address: '127.0.0.1:7000' }]
    await writeBootstrapRecord(directory, founders)
    expect(readBootstrapRecord(directory)).toEqual(founders)
    await writeBootstrapRecord(directory, null)
    expect(readBootstrapRecord(directory)).toBeNull()
  })

  it.each([
    ['is empty', ''],
    ['holds zeros', '\0'.repeat(64)],
  ])(
    "if the file that records a cluster's initial members %s after a power failure, the file is treated as missing and can be rewritten",
    async (_, text) => {
      writeFileSync(join(directory, 'founding.json'), text)
      expect(readBootstrapRecord(directory)).toBeUndefined()
      await writeBootstrapRecord(directory, null)
      expect(readBootstrapRecord(directory)).toBeNull()
    },
  )

  it.each(['[]', '{}', '{"founders":[{"id":1}]}', '{"founders":{}}'])(
    "reading the file that records a cluster's initial members throws if the file has the malformed content %j",
    (text) => {
      writeFileSync(join(directory, 'founding.json'), text)
      expect(() => readBootstrapRecord(directory)).toThrow(
        /founding\.json.*remove it, and start with the flags of the first start/,
      )
    },
  )
})
