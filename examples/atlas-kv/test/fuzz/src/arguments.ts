// Fuzz targets for command arguments that have their own grammar: key glob patterns and decimal numbers.
import { addDecimal, isDecimal } from '../../../dist/state-machine/decimal.js'
import { globPattern } from '../../../dist/state-machine/glob.js'
import { expect, type FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'

const KEYS = ['', 'user:17', '[a]\\*?', '\u0000\u00ff'.repeat(20)]

const patterns: FuzzTarget = {
  name: 'key-patterns',
  samples: () => ['user:*', 'h[^a-c]ll?', '\\*[]x-', '*'].map((text) => Buffer.from(text)),
  words: ['*', '?', '[', ']', '^', '-', '\\', '[^'],
  feed(input) {
    const pattern = globPattern(Buffer.from(input).toString('latin1'))
    for (const key of KEYS) pattern.matches(key)
  },
  isRefusal: () => false,
}

const decimals: FuzzTarget = {
  name: 'decimals',
  samples: () => ['10.5', '-0x1.8p3', '5.0e3', 'inf', '.25'].map((text) => Buffer.from(text)),
  words: ['e', 'E-', '0x', '.', '-', '+', 'p', '99999', 'inf'],
  feed(input) {
    const text = Buffer.from(input).toString('latin1')
    const sum = addDecimal('0', text)
    if (!isDecimal(text)) return 'refused'
    if (typeof sum === 'string') expect(addDecimal('0', sum) === sum, 'a sum is another number when it is read again')
  },
  isRefusal: () => false,
}

export const ARGUMENT_TARGETS: readonly FuzzTarget[] = [patterns, decimals]
