// Breaks every lint rule in every zone of .oxlintrc.json. One sample with all the mistakes is linted under many paths,
// and for each path the linter must report exactly the mistakes that are forbidden there.
// @module-tag slow
import { beforeAll, expect, it } from 'vitest'
import { CONFIGURATION, type Finding, lintFiles, NO_RULE } from './oxlint.js'

/** Code that breaks a rule. */
type Mistake = readonly [rule: string, code: string]

const globals = (...names: string[]) => names.map((name): Mistake => ['no-restricted-globals', `void ${name}`])

/** The mistakes, grouped by the zone that forbids them. */
const MISTAKES = {
  everywhere: [
    ['curly', 'if (a)\n  f()'],
    ['eqeqeq', 'void (a == null)'],
    ['no-var', 'var hoisted = 1'],
    ['prefer-const', 'let constant = 1'],
    ['no-unsafe-finally', 'for (const each of a) {\n  try {} finally { continue }\n}'],
    ['no-async-promise-executor', 'void new Promise(async () => {})'],
    ['no-fallthrough', 'switch (a) {\n  case 1: f()\n  default: f()\n}'],
    ['helios/no-packed-statements', 'f(...[a, b])'],
    ['helios/portable-programs', "f('npm', ['ci'])"],
    [NO_RULE, '// oxlint-disable-next-line eqeqeq\nf(1)'],
    [NO_RULE, '// oxlint-disable-next-line helios/no-packed-statements\nf(2)'],
    ['max-lines', 'f()\n'.repeat(500)],
  ],
  typeScript: [['helios/no-enum', 'enum Color { red }']],
  portable: [['helios/portable-files', 'rmSync(a)']],
  typed: [
    ['typescript/consistent-type-imports', "import { Shape } from './shape.js'\nexport type Alias = Shape"],
    ['typescript/no-floating-promises', 'Promise.resolve()'],
    ['typescript/no-misused-promises', 'const callback: () => void = () => Promise.resolve()'],
    ['typescript/await-thenable', 'await 3'],
  ],
  any: [['typescript/no-explicit-any', 'type Anything = any']],
  strict: [
    ['typescript/no-non-null-assertion', 'void a!.b'],
    ['typescript/ban-ts-comment', '// @ts-expect-error: a reason is no excuse\nf()'],
    ['typescript/ban-ts-comment', '// @ts-ignore\nf()'],
    ['max-lines-per-function', `function long() {\n${'  f()\n'.repeat(59)}}`],
  ],
  deprecated: [['typescript/no-deprecated', "void 'text'.substr(1)"]],
  layers: [['helios/layers', "import 'an-unlisted-package'"]],
  library: [
    ['helios/no-default-export', 'export default 1'],
    ['typescript/switch-exhaustiveness-check', "switch (a as 'x' | 'y') {\n  case 'x': f()\n}"],
  ],
  console: [['no-console', 'console.log(a)']],
  realm: [['helios/no-builtin-instanceof', 'void (a instanceof Error)']],
  leaks: [
    ['no-restricted-properties', 'void Promise.race(a)'],
    ['no-restricted-properties', 'void Promise.any(a)'],
    ['no-restricted-properties', 'void AbortSignal.any(a)'],
  ],
  browser: globals('process', 'Buffer', 'require', 'global', '__dirname', '__filename'),
  async: [
    ['helios/no-async', 'void (async () => {})'],
    ['helios/no-async', 'await a'],
  ],
  pure: [
    ...globals('Date', 'Promise', 'globalThis', 'eval', 'Function', 'Intl'),
    ['no-restricted-properties', 'void Math.random()'],
    ['helios/no-locale', 'void a.toLocaleString()'],
  ],
  throw: [['helios/no-throw', 'if (a) throw b']],
  // Each sample imports the library by its path, whose spelling depends on the sample's folder.
  user: [['helios/public-only', "import 'ROOT/src/index.js'"]],
  atlas: [
    ['no-restricted-imports', "import 'atlas-kv'"],
    ['no-restricted-imports', "import '../Atlas-KV/index.js'"],
  ],
} as const satisfies Record<string, readonly Mistake[]>

type Zone = keyof typeof MISTAKES

/** The zones whose mistakes are TypeScript syntax, which a JavaScript sample can't contain. */
const TYPESCRIPT_ONLY: readonly string[] = ['typeScript', 'typed', 'any', 'strict', 'library'] satisfies Zone[]

const TYPED: readonly Zone[] = ['everywhere', 'typeScript', 'typed']
const STRICT: readonly Zone[] = [...TYPED, 'any', 'strict']
const LAYERED: readonly Zone[] = [...STRICT, 'deprecated', 'layers']
const TOOLS: readonly Zone[] = [...LAYERED, 'library', 'console', 'realm', 'atlas']
const LIBRARY: readonly Zone[] = [...LAYERED, 'library', 'console', 'realm', 'leaks']
const CORE: readonly Zone[] = [...without(LIBRARY, 'leaks'), 'async', 'pure', 'throw']

const ZONES_BY_PATH: Readonly<Record<string, readonly Zone[]>> = {
  'src/cluster/a.ts': LIBRARY,
  'src/core/a.ts': CORE,
  'src/core/assert.ts': without(CORE, 'throw'),
  'src/codec/a.ts': [...LIBRARY, 'async'],
  'src/codec/json.ts': [...without(LIBRARY, 'any'), 'async'],
  'src/interfaces/a.ts': [...LIBRARY, 'browser', 'async'],
  'src/index.ts': [...LIBRARY, 'browser', 'async'],
  'src/base/a.ts': LIBRARY,
  'src/base/queue.ts': [...LIBRARY, 'browser'],
  'src/base/errors.ts': [...LIBRARY, 'browser', 'async'],
  'src/base/values.ts': [...without(LIBRARY, 'realm'), 'browser', 'async'],
  'src/node/a.ts': [...LIBRARY, 'browser'],
  'src/node/platform/console-logger.ts': [...without(LIBRARY, 'console'), 'browser'],
  'src/stores/a.ts': [...LIBRARY, 'browser'],
  'src/stores/memory/a.ts': [...LIBRARY, 'browser'],
  'src/stores/level/a.ts': LIBRARY,
  'src/transports/memory/a.ts': [...LIBRARY, 'browser'],
  'src/cli/a-main.ts': without(LIBRARY, 'console'),
  'test/tools/src/sim/a.ts': TOOLS,
  'test/tools/src/sim/a-main.ts': without(TOOLS, 'console'),
  'test/unit/a.ts': [...TYPED, 'atlas'],
  'test/integration/a.ts': [...TYPED, 'user', 'atlas'],
  'test/integration/a.mjs': ['everywhere', 'atlas'],
  'test/package/a.ts': [...TYPED, 'user', 'atlas'],
  'test/package/fixture/src/a.ts': ['everywhere', 'typeScript', 'user', 'atlas'],
  'test/package/fixture/a.mjs': ['everywhere', 'atlas'],
  'examples/lock/src/a.ts': [...STRICT, 'deprecated', 'user'],
  'examples/guides/a.mjs': ['everywhere'],
  'examples/atlas-kv/bin/a.js': ['everywhere', 'user'],
  'examples/atlas-kv/src/http/a.ts': [...LAYERED, 'user'],
  'examples/atlas-kv/test/unit/a.ts': TYPED,
  'examples/atlas-kv/test/integration/a.ts': [...TYPED, 'user'],
  'examples/atlas-kv/scripts/pack.mjs': ['everywhere', 'portable'],
  'benchmarks/a.mjs': ['everywhere', 'user', 'atlas'],
  'benchmarks/src/measure/a.ts': [...LAYERED, 'user', 'atlas'],
  'playground/src/view/a.tsx': [...LAYERED, 'atlas'],
  'scripts/a.mjs': ['everywhere', 'atlas'],
  'scripts/ensure.mjs': ['everywhere', 'portable', 'atlas'],
  'scripts/build/a.mjs': ['everywhere', 'portable', 'atlas'],
  'scripts/release/slim-package.mjs': ['everywhere', 'portable', 'atlas'],
  'vitest.config.ts': ['everywhere', 'typeScript'],
  'dist/a.js': [],
}

let findings: readonly Finding[] = []

beforeAll(() => {
  findings = lintFiles(Object.fromEntries(Object.keys(ZONES_BY_PATH).map((path) => [path, sampleAt(path)])))
})

it.each(Object.entries(ZONES_BY_PATH))(
  'in %s, the linter reports exactly the mistakes of the zones %j',
  (path, zones) => {
    const forbidden = zones.flatMap<Mistake>((zone) => MISTAKES[zone])
    expect(reportedIn(path).map(titleOf).sort()).toEqual(forbidden.map(titleOf).sort())
  },
)

it('every rule of the lint configuration is broken by a mistake in the sample', () => {
  const configured = [CONFIGURATION, ...CONFIGURATION.overrides].flatMap(({ rules }) => Object.keys(rules))
  const broken = new Set(
    Object.keys(ZONES_BY_PATH)
      .flatMap(reportedIn)
      .map(([rule]) => rule),
  )
  expect(broken).toEqual(new Set([...configured, NO_RULE]))
})

function without(zones: readonly Zone[], excluded: Zone): readonly Zone[] {
  return zones.filter((zone) => zone !== excluded)
}

function sampleAt(path: string): string {
  const pathToRoot = `${'../'.repeat(path.split('/').length - 1)}.`
  return mistakesAt(path)
    .map(([, code]) => `${code.replace('ROOT', pathToRoot)}\n`)
    .join('')
}

/** Returns the mistakes in the order of the sample. The 500 lines come last, because the report points at the end. */
function mistakesAt(path: string): readonly Mistake[] {
  const isTypeScript = /\.tsx?$/.test(path)
  return Object.entries(MISTAKES)
    .filter(([zone]) => isTypeScript || !TYPESCRIPT_ONLY.includes(zone))
    .flatMap<Mistake>(([, mistakes]) => mistakes)
    .toSorted(([one], [other]) => Number(one === 'max-lines') - Number(other === 'max-lines'))
}

/** Returns the mistakes that their own rule reports within their own lines. */
function reportedIn(path: string): readonly Mistake[] {
  const inFile = findings.filter(({ file }) => file === path)
  const reported: Mistake[] = []
  let firstLine = 1
  for (const mistake of mistakesAt(path)) {
    const [rule, code] = mistake
    const lastLine = firstLine + code.split('\n').length - 1
    if (inFile.some((each) => each.rule === rule && each.line >= firstLine && each.line <= lastLine)) {
      reported.push(mistake)
    }
    firstLine = lastLine + 1
  }
  return reported
}

function titleOf([rule, code]: Mistake): string {
  return `${rule}: ${code.split('\n', 1)[0]}`
}
