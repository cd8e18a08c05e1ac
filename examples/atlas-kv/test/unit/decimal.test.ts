// INCRBYFLOAT results as redis-server formats them on x86. The differential test compares many more.
import { describe, expect, it } from 'vitest'
import { addDecimal, isDecimal } from '../../src/state-machine/decimal.js'

describe('addDecimal', () => {
  it.each([
    ['0', '0.1', '0.1'],
    ['0.1', '0.2', '0.3'],
    ['10.50', '0.1', '10.6'],
    ['5.0e3', '2.0e2', '5200'],
    ['3', '1.000000000000000005', '4.00000000000000001'],
    ['-1', '1', '0'],
    ['0', '-1e-30', '0'],
    ['1e20', '1', '100000000000000000000'],
    ['1e25', '0', '10000000000000000000000000'],
    ['0x10', '.5', '16.5'],
  ])('the decimal addition used by INCRBYFLOAT computes %s + %s as %s', (value, by, sum) => {
    expect(addDecimal(value, by)).toBe(sum)
  })

  it('the decimal addition used by INCRBYFLOAT reports different errors for an invalid number and for an infinite result', () => {
    for (const text of ['', ' 1', '1 ', 'x', '1e', '1e5000', '1e-5000', '1e99999999999', 'nan', '1,5']) {
      expect(isDecimal(text), text).toBe(false)
      expect(addDecimal(text, '1'), text).toEqual({ failure: 'notFloat' })
    }
    expect(addDecimal('inf', '1')).toEqual({ failure: 'notFinite' })
    expect(addDecimal('1e4932', '1e4932')).toEqual({ failure: 'notFinite' })
  })
})
