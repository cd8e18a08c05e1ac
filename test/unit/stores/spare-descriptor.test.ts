// The spare file descriptor that an owner reserves for its heartbeats, in a process that may open only its own files.
import { expect, test, vi } from 'vitest'
import { OwnerFiles } from '../../../src/stores/files/owner-files.js'
import { tempDirectory } from '../../support/temp-directory.js'

vi.mock('node:os', async (original) => ({ ...(await original<object>()), devNull: '/nowhere/null' }))

test('OwnerFiles still works when it cannot open the null device to reserve a spare file descriptor', async () => {
  const directory = tempDirectory('helios-spare-')
  const files = new OwnerFiles(directory)
  await files.create('any', 'a text')
  expect(await files.read('any')).toBe('a text')
  expect(await files.names()).toEqual(['any'])
  await files.close()
})
