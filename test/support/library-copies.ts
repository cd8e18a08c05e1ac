// Separate copies of the built library in one process, as a framework's bundles or two installed versions make them.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rolldown } from 'rolldown'

export type Library = typeof import('helios-raft') &
  typeof import('helios-raft/abstract-level') &
  typeof import('helios-raft/bullmq') &
  typeof import('helios-raft/cluster') &
  typeof import('helios-raft/wal')

export interface LibraryCopies {
  /** The CommonJS build. */
  readonly original: Library
  /** A minified bundle of it, which has its own copy of each dependency but LevelDB. */
  readonly bundled: Library
  /** The same bundle with another build id. */
  readonly otherBuild: Library
}

const require = createRequire(import.meta.url)
const ENTRIES = ['index', 'abstract-level', 'bullmq', 'cluster', 'wal'].map((name) =>
  require.resolve(`../../dist/commonjs/${name}.cjs`),
)

/** Returns the id that the build has written into the compiled library. */
export function buildId(): string {
  const code = readFileSync(require.resolve('../../dist/base/process-wide.js'), 'utf8')
  return /^const BUILD_ID = '(\w+)'/m.exec(code)?.[1] ?? ''
}

export async function loadCopies(): Promise<LibraryCopies> {
  const folder = mkdtempSync(join(tmpdir(), 'library-copies-'))
  const load = (name: string, code: string): Library => {
    writeFileSync(join(folder, name), code)
    return require(join(folder, name))
  }
  try {
    const code = await minifiedBundle(folder)
    return {
      original: Object.assign({}, ...ENTRIES.map((entry) => require(entry))),
      bundled: load('bundled.cjs', code),
      otherBuild: load('other-build.cjs', code.replaceAll(buildId(), 'other')),
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function minifiedBundle(folder: string): Promise<string> {
  const input = join(folder, 'entry.cjs')
  const spreads = ENTRIES.map((entry) => `...require(${JSON.stringify(entry)})`)
  writeFileSync(input, `module.exports = { ${spreads.join(', ')} }`)
  const resolveId = (id: string) => ({ id: require.resolve(id), external: 'absolute' as const })
  const bundle = await rolldown({
    input,
    platform: 'node',
    plugins: [{ name: 'external-level', resolveId: { filter: { id: /^(classic-)?level$/ }, handler: resolveId } }],
  })
  const { output } = await bundle.generate({ format: 'cjs', minify: true, codeSplitting: false })
  await bundle.close()
  return output[0].code
}
