// Writes each entry point's exports and types to test/golden/api, so that API changes show up in review. With
// `--check`, it writes nothing and exits with 1 on any difference. Needs a built dist.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CompilerState, Extractor, ExtractorConfig } from '@microsoft/api-extractor'

const root = fileURLToPath(new URL('../..', import.meta.url))
const FOLDER = join(root, 'test/golden/api')
const packageJsonFullPath = join(root, 'package.json')
const SILENT = { default: { logLevel: 'none' } }
const compilerOptions = {
  target: 'es2023',
  module: 'nodenext',
  moduleResolution: 'nodenext',
  lib: ['es2023', 'esnext.disposable', 'dom'],
  types: ['node'],
  strict: true,
  skipLibCheck: true,
}

/** Returns the API Extractor configuration for one entry point. */
function configOf(types, temporary) {
  const configObject = {
    projectFolder: root,
    newlineKind: 'lf',
    mainEntryPointFilePath: join(root, types),
    compiler: { overrideTsconfig: { compilerOptions, files: [types] } },
    apiReport: { enabled: true, reportFileName: 'entry.api.md', reportFolder: temporary, reportTempFolder: temporary },
    docModel: { enabled: false },
    dtsRollup: { enabled: false },
    tsdocMetadata: { enabled: false },
    messages: {
      compilerMessageReporting: SILENT,
      extractorMessageReporting: SILENT,
      tsdocMessageReporting: SILENT,
    },
  }
  return ExtractorConfig.prepare({ configObject, configObjectFullPath: undefined, packageJsonFullPath })
}

/** Returns the API report of one entry point. */
function reportOf(config, compilerState) {
  Extractor.invoke(config, { compilerState, localBuild: true, messageCallback: (message) => (message.handled = true) })
  const report = readFileSync(config.reportFilePath, 'utf8')
  const declarations = report.slice(report.indexOf('```ts\n') + '```ts\n'.length, report.lastIndexOf('```'))
  // Strip the documentation markers, because having a doc comment isn't part of the API contract.
  return `${declarations.replace(/^ *\/\/ (\(undocumented\)|@public.*|\(No @packageDocumentation.*)\n?/gm, '').trim()}\n`
}

const isCheck = process.argv.includes('--check')
const { exports } = JSON.parse(readFileSync(packageJsonFullPath, 'utf8'))
const entries = Object.entries(exports).filter(([, places]) => places.types !== undefined)
const temporary = mkdtempSync(join(tmpdir(), 'helios-api-'))
const changed = []
try {
  mkdirSync(FOLDER, { recursive: true })
  const configs = entries.map(([, { types }]) => configOf(types, temporary))
  // Share one compiler state, so that the types of all entry points are loaded only once.
  const additionalEntryPoints = configs.map((config) => config.mainEntryPointFilePath)
  const compilerState = CompilerState.create(configs[0], { additionalEntryPoints })
  for (const [at, [entry]] of entries.entries()) {
    const file = join(FOLDER, `${entry === '.' ? 'helios-raft' : entry.slice(2)}.txt`)
    const now = reportOf(configs[at], compilerState)
    const before = existsSync(file) ? readFileSync(file, 'utf8').replaceAll('\r\n', '\n') : ''
    if (now === before) continue
    changed.push({ file, gone: linesOnlyIn(before, now), added: linesOnlyIn(now, before) })
    if (!isCheck) writeFileSync(file, now)
  }
} finally {
  rmSync(temporary, { recursive: true, force: true })
}

for (const { file, gone, added } of changed) {
  console.log(`${file.slice(root.length)}: ${gone.length} lines removed, ${added.length} added`)
  for (const line of gone) console.log(`- ${line}`)
  for (const line of added) console.log(`+ ${line}`)
}
if (isCheck && changed.length > 0) {
  console.error(
    'The API reports in test/golden/api are stale. If you meant to change the public types, run `npm run api`. A removed line may break programs that use it.',
  )
  process.exitCode = 1
}

function linesOnlyIn(text, other) {
  const known = new Set(other.split('\n'))
  return text.split('\n').filter((line) => !known.has(line))
}
