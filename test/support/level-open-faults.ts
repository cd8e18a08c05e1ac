// Injects faults between the verification of a database's files and LevelDB's opening of them. Restore the mocks after
// each test.
import { mkdirSync, unlinkSync, symlinkSync } from 'node:fs'
import { Level } from 'level'
import { vi } from 'vitest'

const native = Level.prototype as unknown as { _open(options: unknown): Promise<void>; _chainedBatch(): unknown }
const { _open } = native

export function beforeLevelOpens(fault: () => void): void {
  vi.spyOn(native, '_open').mockImplementationOnce(function (this: unknown, options) {
    fault()
    return _open.call(this, options)
  })
}

export function failNextChainedBatch(): void {
  vi.spyOn(native, '_chainedBatch').mockImplementationOnce(() => {
    throw new Error('No space left on device')
  })
}

export function makeUnopenable(path: string): void {
  unlinkSync(path)
  symlinkSync(`${path}.missing`, path)
}

export function makeUnreadable(path: string): void {
  unlinkSync(path)
  mkdirSync(path)
}
