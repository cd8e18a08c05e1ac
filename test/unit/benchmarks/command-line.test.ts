// Output and exit codes of the benchmark programs.
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { checkDirectory, type Program, runProgram, UsageError } from '../../../benchmarks/src/base/command-line.js'
import { tempDirectory } from '../../support/temp-directory.js'

const HELP = { usage: 'usage: …', command: 'program --help' }
const failing = (error: Error): Program => ({ ...HELP, run: () => Promise.reject(error) })

describe('runProgram', () => {
  const said = vi.spyOn(console, 'error').mockImplementation(() => {})
  const printed = vi.spyOn(console, 'log').mockImplementation(() => {})
  afterEach(() => void vi.clearAllMocks())

  it('runProgram returns the exit code of the program', async () => {
    expect(await runProgram(['a'], { ...HELP, run: (args) => Promise.resolve(args.length) })).toBe(1)
    expect(await runProgram([], { ...HELP, run: (args) => Promise.resolve(args.length) })).toBe(0)
  })

  it('runProgram prints the usage and runs nothing for --help', async () => {
    expect(await runProgram(['a', '--help'], failing(new Error('ran')))).toBe(0)
    expect(printed.mock.calls).toEqual([['usage: …']])
  })

  it('runProgram returns 2 and points to --help on a usage error, and returns 1 on any other failure', async () => {
    expect(await runProgram([], failing(new UsageError('--x is wrong')))).toBe(2)
    expect(await runProgram([], failing(new Error('no disk')))).toBe(1)
    expect(said.mock.calls).toEqual([['--x is wrong\nall options: program --help'], [new Error('no disk')]])
  })

  it('runProgram prints no error for a failure caused by an interrupt', async () => {
    expect(await runProgram([], { ...failing(new Error('killed')), isInterrupted: () => true })).toBe(1)
    expect(said).not.toHaveBeenCalled()
  })
})

describe('checkDirectory', () => {
  const root = tempDirectory('helios-bench-')

  it('checkDirectory creates a missing directory and leaves it empty', () => {
    const path = join(root, 'a/b')
    checkDirectory(path)
    expect(readdirSync(path)).toEqual([])
  })

  it('checkDirectory throws a UsageError for a path that is not writable', () => {
    const file = join(root, 'file')
    writeFileSync(file, '')
    expect(() => checkDirectory(file)).toThrow(UsageError)
    expect(() => checkDirectory(join(file, 'below'))).toThrow(/^--directory is '.*below': ENOTDIR/)
  })
})
