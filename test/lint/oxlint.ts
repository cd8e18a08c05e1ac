// Runs oxlint with this project's configuration on sample files, as if they were in the tree. oxlint reads only from
// disk, so the samples go into a temporary project.
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'
import { commandLine } from '../../scripts/build/programs.mjs'
import { tempDirectory } from '../support/temp-directory.js'

type Rules = Readonly<Record<string, unknown>>

interface Configuration {
  readonly jsPlugins: readonly string[]
  readonly ignorePatterns: readonly string[]
  readonly rules: Rules
  readonly overrides: readonly {
    readonly files: readonly string[]
    readonly excludeFiles?: readonly string[]
    readonly rules: Rules
  }[]
}

export interface Finding {
  readonly file: string
  readonly line: number
  /** The rule's name in the configuration, or `NO_RULE`. */
  readonly rule: string
  readonly message: string
}

/** One entry of the output of `oxlint --format=json`. */
interface Diagnostic {
  readonly filename: string
  readonly code?: string
  readonly message: string
  readonly labels: readonly { readonly span: { readonly line: number } }[]
}

const root = fileURLToPath(new URL('../..', import.meta.url))
const FILE_NAME = '.oxlintrc.json'
const COMPILER_OPTIONS = { strict: true, target: 'esnext', lib: ['esnext'], module: 'nodenext', types: [] }

/** Stands for the rule of a finding that has none, such as a syntax error or an unused disable comment. */
export const NO_RULE = 'no rule'

/** The contents of .oxlintrc.json. */
export const CONFIGURATION: Configuration = ts.parseConfigFileTextToJson(
  FILE_NAME,
  readFileSync(join(root, FILE_NAME), 'utf8'),
).config

/** Lints files, given as texts by their paths from the root of the repository. */
export function lintFiles(textsByPath: Readonly<Record<string, string>>): readonly Finding[] {
  const project = tempDirectory('helios-oxlint-')
  const jsPlugins = CONFIGURATION.jsPlugins.map((path) => join(root, path))
  const files = {
    [FILE_NAME]: JSON.stringify({ ...CONFIGURATION, jsPlugins }),
    'tsconfig.json': JSON.stringify({ compilerOptions: COMPILER_OPTIONS }),
    'package.json': JSON.stringify({ type: 'module' }),
    ...textsByPath,
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, path)), { recursive: true })
    writeFileSync(join(project, path), text)
  }
  const options = { cwd: project, encoding: 'utf8', maxBuffer: 2 ** 26 } as const
  const { stdout, stderr, status } = spawnSync(...commandLine('oxlint', ['--format=json']), options)
  if (!stdout.startsWith('{')) throw new Error(`oxlint printed no report:\n${stdout}${stderr}`)
  const { diagnostics } = JSON.parse(stdout) as { diagnostics: readonly Diagnostic[] }
  if (status !== Math.min(diagnostics.length, 1)) {
    throw new Error(`oxlint exited with ${status} after ${diagnostics.length} findings:\n${stderr}`)
  }
  return diagnostics.map(findingOf)
}

/** Lints one file. */
export function lintText(path: string, text: string): readonly Finding[] {
  return lintFiles({ [path]: text })
}

function findingOf({ filename, code, message, labels }: Diagnostic): Finding {
  // oxlint reports `plugin(name)`. The configuration has a prefix only for the plugins that it lists.
  const [, plugin = '', name = NO_RULE] = /^(.+)\((.+)\)$/.exec(code ?? '') ?? []
  const rule = ['helios', 'typescript'].includes(plugin) ? `${plugin}/${name}` : name
  return { file: filename.replaceAll('\\', '/'), line: labels[0]?.span.line ?? 0, rule, message }
}
