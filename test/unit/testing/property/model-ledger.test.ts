import { describe, expect, it } from 'vitest'
import { cloneModel, MAX_UNKNOWN, ModelLedger } from '../../../../src/testing/property/model-ledger.js'

interface Model {
  items: string[]
}

/** Returns a ledger in which each command appends a letter and returns all letters so far. */
function ledgerOf(model: Model = { items: [] }) {
  const apply = ({ items }: Model, letter: string): string => {
    items.push(letter)
    return items.join('')
  }
  return new ModelLedger<string, string, Model>(model, { apply, clone: cloneModel, print: String })
}
const holds = (text: string) => (model: Model) => {
  if (model.items.join('') !== text) throw new Error(`it holds ${text}, the model ${model.items.join('')}`)
}

describe('ModelLedger', () => {
  it("in model-based tests, the user's model object is updated in place as long as the outcome of every command is known", () => {
    const model = { items: [] }
    const ledger = ledgerOf(model)
    ledger.acknowledged('a', 'a')
    ledger.acknowledged('b', 'ab')
    ledger.observed('a look', holds('ab'))
    expect(model).toEqual({ items: ['a', 'b'] })
    expect(ledger.candidateCount).toBe(1)
  })

  it("a model-based test fails if a proposal's result differs from the result that the model predicts", () => {
    const ledger = ledgerOf()
    expect(() => ledger.acknowledged('a', 'b')).toThrow('propose(a) returned b, but the model gives a')
    expect(ledger.hasFailed).toBe(true)
  })

  it('a model-based test allows a command with an unknown outcome to take effect immediately, later or never', () => {
    for (const seen of ['b', 'ab']) {
      const ledger = ledgerOf()
      ledger.unknown('a')
      ledger.acknowledged('b', seen)
      ledger.observed('a look', holds(seen))
    }
    const late = ledgerOf()
    late.unknown('a')
    late.acknowledged('b', 'b')
    late.observed('a look', holds('b'))
    late.acknowledged('c', 'bac')
    late.observed('a look', holds('bac'))
    expect(late.candidateCount).toBe(1)
  })

  it('a model-based test fails if a command with an unknown outcome takes effect twice or is undone', () => {
    const twice = ledgerOf()
    twice.unknown('a')
    twice.acknowledged('b', 'ab')
    expect(() => twice.acknowledged('c', 'abac')).toThrow('propose(c) returned abac, but the model gives abc')
    const taken = ledgerOf()
    taken.unknown('a')
    taken.observed('a look', holds('a'))
    expect(() => taken.observed('a look', holds(''))).toThrow('a look, but it holds , the model a')
  })

  it('a model-based test allows several commands with unknown outcomes to take effect in any order', () => {
    for (const seen of ['c', 'ac', 'bc', 'abc', 'bac']) {
      const ledger = ledgerOf()
      ledger.unknown('a')
      ledger.unknown('b')
      ledger.acknowledged('c', seen)
      expect(() => ledger.acknowledged('d', `${seen}x`)).toThrow(/^propose\(d\) returned/)
    }
  })

  it('a model-based test has no capacity for more commands while MAX_UNKNOWN commands have unknown outcomes, until one outcome is determined', () => {
    const ledger = ledgerOf()
    for (let count = 0; count < MAX_UNKNOWN; count++) {
      expect(ledger.hasCapacity).toBe(true)
      ledger.unknown(`${count}`)
    }
    expect(ledger.hasCapacity).toBe(false)
    ledger.observed('a look', holds('0'))
    expect(ledger.hasCapacity).toBe(true)
  })

  it("a model-based test updates the user's model as if commands with unknown outcomes had no effect, until a result shows otherwise", () => {
    const model: Model = { items: [] }
    const ledger = ledgerOf(model)
    ledger.unknown('a')
    ledger.acknowledged('b', 'b')
    expect(model.items).toEqual(['b'])
    ledger.acknowledged('c', 'bac')
    ledger.acknowledged('d', 'bacd')
    expect(model.items).toEqual(['b', 'c'])
  })

  it('a model-based test throws if commands with unknown outcomes leave more than 1000 possible model states', {
    tags: 'slow',
  }, () => {
    // The model is a string, because the ledger compares states pairwise and half a million list comparisons take
    // seconds.
    const apply = (model: { text: string }, letter: string): string => {
      model.text += letter
      return ''
    }
    const ledger = new ModelLedger({ text: '' }, { apply, clone: cloneModel, print: String })
    const flood = (): void => {
      for (let at = 0; at < MAX_UNKNOWN; at++) ledger.unknown(`u${at}`)
      for (let at = 0; at < 30; at++) ledger.acknowledged(`a${at}`, '')
    }
    expect(flood).toThrow(/more than 1000 states of the model are possible/)
  })
})

describe('cloneModel', () => {
  it("cloneModel deep-copies Maps and objects, and keeps the model's prototype", () => {
    class Model {
      readonly map = new Map([['a', [1]]])
      get size(): number {
        return this.map.size
      }
    }
    const model = new Model()
    const map = new Map([['a', { b: 1 }]])
    const copy = cloneModel(model)
    copy.map.get('a')?.push(2)
    expect([copy.size, model.map.get('a')]).toEqual([1, [1]])
    expect(cloneModel(map)).toEqual(map)
  })

  it("cloneModel throws an error that suggests the `clone` option if the user's model cannot be copied", () => {
    expect(() => cloneModel({ run: () => {} })).toThrow(/give `clone`/)
  })
})
