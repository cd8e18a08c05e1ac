// What a node reports, and which snapshot it requests, when its store has lost the current log file.
import { expect, it, vi } from 'vitest'
import { LostFiles } from '../../../../src/node/snapshots/lost-files.js'

it.each([
  { store: 'LevelDB', lostIndex: undefined, text: /by a flush of LevelDB/, covered: [] },
  { store: 'an empty write-ahead log', lostIndex: 0, text: /The log has no entries yet/, covered: [[0]] },
  { store: 'a write-ahead log', lostIndex: 7, text: /a snapshot of index 7/, covered: [[7]] },
])('the warning about a lost file of $store says how its entries are saved', ({ lostIndex, text, covered }) => {
  const log = vi.fn()
  const storePlace: { onFileLost?: ((file: string, lostIndex?: number) => void) | undefined } = {
    onFileLost: undefined,
  }
  const options = { id: 'a', logger: { warn: log, error: log }, logStore: { storePlace } }
  const rescue = { replace: vi.fn(), cover: vi.fn() }
  const lostFiles = new LostFiles({ options } as never, rescue)
  storePlace.onFileLost?.('file', lostIndex)
  lostFiles.close()
  expect(log).toHaveBeenCalledExactlyOnceWith({ node: 'a', file: 'file' }, expect.stringMatching(text))
  expect(rescue.cover.mock.calls).toEqual(covered)
})
