import { describe, expect, it } from 'vitest'
import { Driver } from '../../../../src/node/driver/driver.js'
import { patch, patchGetter, withPatches } from '../../../tools/src/bugs/patches.js'
import { runSeed } from '../../../tools/src/sim/run-seed.js'

class Counter {
  readonly #start = 10

  get start(): number {
    return this.#start
  }

  plus(amount: number): number {
    return this.#start + amount
  }
}

const doubled = [patch(Counter, 'plus', (plus) => (amount) => plus(2 * amount))]
const addOne = async (): Promise<number> => new Counter().plus(1)

describe('patches of seeded bugs', () => {
  it('a patch replaces its method only while its run lasts, and can call the original', async () => {
    expect(await addOne()).toBe(11)
    expect(await withPatches(doubled, addOne)).toBe(12)
    expect(await addOne()).toBe(11)
  })

  it('a patch of a getter gets the original value, lasts for its run, and is refused for a method', async () => {
    const readStart = async (): Promise<number> => new Counter().start
    expect(await withPatches([patchGetter(Counter, 'start', (start) => -start)], readStart)).toBe(-10)
    expect(await readStart()).toBe(10)
    expect(() => patchGetter(Counter, 'plus', (plus) => plus)).toThrow('Counter.plus')
  })

  it('a run that throws leaves no patch in place', async () => {
    await expect(withPatches(doubled, () => Promise.reject(new Error('broken run')))).rejects.toThrow('broken run')
    expect(await withPatches([], addOne)).toBe(11)
  })

  it('a patch of a method that the class does not define throws as soon as it is declared', () => {
    class Inheriting extends Counter {}
    expect(() => patch(Counter, 'minus' as 'plus', (plus) => plus)).toThrow('Counter.minus')
    expect(() => patch(Inheriting, 'plus', (plus) => plus)).toThrow('Inheriting.plus')
  })

  it('two runs may overlap only if neither has patches', async () => {
    await expect(withPatches(doubled, () => withPatches([], addOne))).rejects.toThrow('two runs overlap')
    await expect(withPatches([], () => withPatches(doubled, addOne))).rejects.toThrow('two runs overlap')
    expect(await withPatches([], () => withPatches([], addOne))).toBe(11)
  })

  it('the simulator applies the patches of a seeded bug to the library for one seed', { tags: 'slow' }, async () => {
    const idleMethod = (): unknown => Reflect.get(Driver.prototype, 'idle')
    const original = idleMethod()
    const run = runSeed(5n, { bug: 'stores-closed-during-write' })
    expect(idleMethod()).not.toBe(original)
    await run
    expect(idleMethod()).toBe(original)
  })
})
