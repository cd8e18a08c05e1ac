// Runs the samples that write files against a disk that fills, and checks who may read those files.
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { RaftError } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { importExample } from './guide-examples.js'
import { samplesOf } from './samples.js'

const NO_SPACE = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
const modeOf = (file: string): number => statSync(file).mode & 0o777

/** Runs the guide's `backUp` on a node whose backup yields one chunk, and then fails with `error` if that is given. */
async function backUp(file: string, error?: Error): Promise<void> {
  const sample = join(samplesOf('docs/how-to/back-up-and-restore.md'), 'backup.mjs')
  async function* backup(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(1024 * 1024)
    if (error !== undefined) throw error
  }
  await (await import(pathToFileURL(sample).href)).backUp({ backup }, file)
}

async function openLogStore(file: string): Promise<any> {
  const { FileLogStore } = (await importExample('log-store/file-log-store.mjs')) as any
  const store = new FileLogStore(file)
  await store.open()
  onTestFinished(() => store.close())
  return store
}

describe('the samples that write files', () => {
  it.each([
    NO_SPACE,
    ...(['RAFT_NO_SPACE', 'RAFT_NO_LEADER', 'RAFT_TIMEOUT', 'RAFT_OVERLOADED'] as const).map(
      (code) => new RaftError(code, 'no backup'),
    ),
  ])('backUp fails with $code, keeps the previous backup and leaves no temporary file', async (error) => {
    const directory = tempDirectory()
    const file = join(directory, 'state.backup')
    writeFileSync(file, 'previous')
    await expect(backUp(file, error)).rejects.toBe(error)
    expect([readdirSync(directory), readFileSync(file, 'utf8')]).toEqual([['state.backup'], 'previous'])
  })

  it.runIf(has('unixModes'))('only the owner may read the files of backUp, FileLogStore and Payer', async () => {
    const directory = tempDirectory()
    const [backup = '', log = '', notes = ''] = ['backup', 'log', 'notes'].map((name) => join(directory, name))
    await backUp(backup)
    await (await openLogStore(log)).write({ hardState: { currentTerm: 1, votedFor: null } })
    const { note } = (await importExample('sessions/notes.mjs')) as any
    note(notes, {})
    expect([backup, log, notes].map(modeOf)).toEqual([0o600, 0o600, 0o600])
  })

  it('FileLogStore leaves no temporary file when the disk fills', async () => {
    const directory = tempDirectory()
    const store = await openLogStore(join(directory, 'log'))
    const handle = await open(new URL(import.meta.url))
    await handle.close()
    const write = vi.spyOn(Object.getPrototypeOf(handle), 'writeFile').mockRejectedValueOnce(NO_SPACE)
    onTestFinished(() => write.mockRestore())
    await expect(store.write({ hardState: { currentTerm: 1, votedFor: null } })).rejects.toThrow()
    expect(readdirSync(directory)).toEqual([])
  })
})
