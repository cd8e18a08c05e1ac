// Checks that the flags and metrics in the tuning and troubleshooting guides exist, and that each flag sets the option
// that the guide lists for it.
import { describe, expect, it } from 'vitest'
import { read } from '../../../../test/unit/docs/references.js'
import { resolveAtlasOptions } from '../../src/config/options.js'
import { SETTINGS } from '../../src/config/settings.js'
import { nodeMetrics } from '../../src/metrics/registry.js'

const named = (group: string, values: object) =>
  Object.entries(values).map(([name, value]) => [`${group}.${name}`, value] as const)

/** Non-default values, keyed by the placeholder that --help shows. */
const VALUES = new Map([
  ['TIME', '77ms'],
  ['N', '77'],
  ['SIZE', '2mb'],
])

/** Returns what the flags set, under the library's option names. */
function optionsOf(line: readonly string[]): Readonly<Record<string, unknown>> {
  const options = resolveAtlasOptions(line, {})
  if (typeof options === 'string' || 'text' in options) throw new Error(JSON.stringify(options))
  const { electionTimeoutMs, heartbeatIntervalMs, snapshot, maxValueBytes, diskReserveBytes } = options
  const groups = [...named('snapshot', snapshot), ...named('limits', { commandBytes: maxValueBytes, diskReserveBytes })]
  return { electionTimeoutMs, heartbeatIntervalMs, ...Object.fromEntries(groups) }
}

describe('flags for tuning', () => {
  const page = read('examples/atlas-kv/docs/find-what-is-wrong.md')
  const rows = [...page.matchAll(/^\| `([\w.]+)` \| `--([a-z-]+)` \|$/gm)].map(([, option, flag]) => ({ option, flag }))

  it('every server flag in the troubleshooting guide exists in Atlas KV', () => {
    const flags = [...page.matchAll(/`--([a-z-]+)/g)].map(([, flag]) => flag)
    expect(rows).not.toEqual([])
    expect(flags.filter((flag) => !SETTINGS.some(({ name }) => name === flag))).toEqual([])
  })

  it.each(rows)(
    'as the troubleshooting guide says, the server flag --$flag sets the Raft node option $option and no other option',
    ({ option, flag }) => {
      const { placeholder = '' } = SETTINGS.find(({ name }) => name === flag) ?? {}
      const value = flag === 'election-timeout' ? '7s' : (VALUES.get(placeholder) ?? '')
      const before = optionsOf([])
      const after = optionsOf([`--${flag}`, value])
      expect(Object.keys(after).filter((name) => after[name] !== before[name])).toEqual([option])
    },
  )
})

it.each([
  'docs/how-to/run-in-production.md',
  'examples/atlas-kv/docs/find-what-is-wrong.md',
  'docs/how-to/find-what-is-wrong.md',
])('%s mentions only metrics that exist', async (page) => {
  const listed = ['docs/how-to/watch-a-cluster.md', 'examples/atlas-kv/docs/metrics.md'].map((each) => read(each))
  const known = [await nodeMetrics('a').register.metrics(), ...listed].join('\n')
  const found = read(page).matchAll(/`((?:raft|atlas|nodejs|process)_\w+?)(?:_count)?`/g)
  const metrics = [...found].map(([, name]) => name ?? '')
  expect(metrics).not.toEqual([])
  expect(metrics.filter((name) => !known.includes(name))).toEqual([])
})
