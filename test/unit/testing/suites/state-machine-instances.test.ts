// Checks how testStateMachine creates and releases instances: factories, temporary folders and cleanup.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { SEED } from '../../../support/seed.js'
import { Bank, DirectBank, type Mistake, outcomeOf, payment, RebuiltBank } from './disk-machines.js'

const TWO = 'two instances that apply one log'
const FEW = { numRuns: 2 }

/** Counts the instances that hold a resource, and records their folders. */
class Tally {
  readonly folders = new Set<string>()
  openCount = 0
  peakCount = 0

  acquire(folder: string): void {
    this.folders.add(folder)
    this.openCount += 1
    this.peakCount = Math.max(this.peakCount, this.openCount)
  }

  readonly release = (): void => {
    this.openCount -= 1
  }

  expectReleased(): void {
    expect(this.peakCount).toBeGreaterThan(0)
    expect(this.peakCount).toBeLessThanOrEqual(4)
    expect(this.openCount).toBe(0)
    expect([...this.folders].filter((folder) => existsSync(folder))).toEqual([])
  }

  bank(mistake?: Mistake): Bank {
    const bank = new Bank(mistake)
    const { open, close } = bank.disk
    bank.disk.open = (context) => {
      this.acquire(context.folder ?? '')
      return open(context)
    }
    bank.disk.close = () => {
      this.release()
      return close()
    }
    return bank
  }
}

describe('the factory of testStateMachine', () => {
  it('testStateMachine gives an asynchronous factory a new empty folder, and disk.open a folder within it', async () => {
    const found: string[][] = []
    const opened: [string | undefined, string][] = []
    const create = async ({ folder }: { folder: string }) => {
      found.push(readdirSync(folder))
      const bank = new Bank()
      const { open } = bank.disk
      bank.disk.open = (context) => {
        opened.push([context.folder, join(folder, 'states', 'main')])
        return open(context)
      }
      return bank
    }
    expect(await outcomeOf(TWO, create, FEW)).toBe('passed')
    expect(found.flat()).toEqual([])
    expect(new Set(opened.map(([folder]) => folder)).size).toBe(4)
    for (const [folder, expected] of opened) expect(folder).toBe(expected)
  })

  it('testStateMachine passes no argument to a factory with an optional parameter of its own', async () => {
    const create = (balance?: number) => {
      if (balance !== undefined && typeof balance !== 'number') throw new TypeError('not a balance')
      return new DirectBank()
    }
    await testStateMachine(create, { command: payment, seed: SEED, numRuns: 1 })
    const given: unknown[] = []
    const lenient = (options?: unknown) => {
      given.push(options)
      return new DirectBank()
    }
    expect(await outcomeOf(TWO, lenient, { numRuns: 1 })).toBe('passed')
    expect(given).toEqual([{}, undefined, undefined])
  })

  it('testStateMachine infers the type of the state machine from an asynchronous factory', async () => {
    const digest = (bank: DirectBank) => bank
    await testStateMachine(
      async ({ folder }) => new RebuiltBank(folder),
      { command: payment, digest, cleanup: (bank) => expectTypeOf(bank).toEqualTypeOf<RebuiltBank>() },
      () => {},
    )
  })

  it('testStateMachine rejects a factory that returns no state machine, and a cleanup that is no function', async () => {
    expect(await outcomeOf(TWO, async () => {})).toMatch(/^the factory returned undefined without `apply`/)
    await expect(outcomeOf(TWO, () => new Bank(), { cleanup: true })).rejects.toThrow(/^cleanup is true/)
  })
})

describe('cleanup in testStateMachine', () => {
  it('testStateMachine keeps at most four disks open, closes them all, and removes their folders', {
    tags: 'slow',
  }, async () => {
    const tally = new Tally()
    await testStateMachine(() => tally.bank(), { command: payment, seed: SEED, numRuns: 1 })
    tally.expectReleased()
  })

  it('testStateMachine closes every disk and removes its folder when a case fails', { tags: 'slow' }, async () => {
    const tally = new Tally()
    expect(await outcomeOf(TWO, () => tally.bank('open returns nothing'))).toMatch(/^disk\.open failed/)
    expect(await outcomeOf(TWO, () => tally.bank('commit throws'))).toMatch(/^disk\.commit threw/)
    tally.expectReleased()
  })

  it.each([Symbol.asyncDispose, Symbol.dispose])('testStateMachine calls %s of each instance', async (method) => {
    const tally = new Tally()
    const create = ({ folder }: { folder: string }) => {
      tally.acquire(folder)
      return Object.assign(new DirectBank(folder), { [method]: tally.release })
    }
    expect(await outcomeOf('all nodes hold the same state', create, FEW)).toBe('passed')
    expect(await outcomeOf('replaying the log', create)).toMatch(/needs a `disk`/)
    tally.expectReleased()
  })

  it('testStateMachine calls the cleanup option after disk.close and before removing the folder, and never calls Symbol.dispose on a state machine with a `disk` property', async () => {
    const events: string[] = []
    const create = ({ folder }: { folder: string }) => {
      const bank = Object.assign(new Bank(), { folder, [Symbol.dispose]: () => events.push('dispose') })
      bank.disk.close = () => void events.push('close')
      return bank
    }
    const cleanup = async ({ folder }: { folder: string }) => void events.push(`cleanup ${existsSync(folder)}`)
    await outcomeOf('apply reads no clock', create, { cleanup, numRuns: 1 })
    await outcomeOf('apply reads no clock', create, { numRuns: 1 })
    expect(events).toEqual(['cleanup true', 'close', 'cleanup true', 'close'])
  })

  it('testStateMachine reports a cleanup or a factory that throws, and still removes the folder', async () => {
    const tally = new Tally()
    const fail = () => {
      tally.release()
      throw new Error('busy')
    }
    const create = ({ folder }: { folder: string }) => {
      tally.acquire(folder)
      return new RebuiltBank(folder)
    }
    expect(await outcomeOf(TWO, create, { cleanup: fail })).toMatch(/^the option `cleanup` threw 'busy'/)
    expect(await outcomeOf(TWO, (context) => create(context) && fail())).toBe('busy')
    tally.expectReleased()
  })
})
