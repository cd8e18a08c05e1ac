// TEST_SIZE chooses how much a run tests: which tests, and how many seeds or inputs. test/README.md describes the sizes.

const SIZES = ['quick', 'standard', 'full'] as const
type TestSize = (typeof SIZES)[number]

/** Read at load time, because some tests replace `process`. */
export const TEST_SIZE: TestSize = parseSize(process.env['TEST_SIZE'] || 'standard')

/** Returns the value for this run's size. A size without a value takes that of the next larger one. */
export function bySize<T>(values: { readonly quick?: T; readonly standard?: T; readonly full: T }): T {
  const { full, standard = full, quick = standard } = values
  return { quick, standard, full }[TEST_SIZE]
}

function parseSize(text: string): TestSize {
  const size = SIZES.find((each) => each === text)
  if (size === undefined) throw new Error(`--size or TEST_SIZE is '${text}'. Use one of: ${SIZES.join(', ')}`)
  return size
}
