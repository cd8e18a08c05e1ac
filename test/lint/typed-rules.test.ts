// Runs the type-aware lint rules with this project's configuration on a small project with deliberate mistakes.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { beforeAll, describe, expect, it } from 'vitest'
import { tempDirectory } from '../support/temp-directory.js'

const root = fileURLToPath(new URL('../..', import.meta.url))
const LATER = 'export async function later(): Promise<void> {}\n'
const FORGETFUL = "export function f(x: 'a' | 'b'): void {\n  switch (x) {\n    case 'a':\n      break\n  }\n}\n"

const FILES: Readonly<Record<string, string>> = {
  'src/unawaited.ts': `${LATER}later()\n`,
  'src/callback.ts': `${LATER}export const f: () => void = later\n`,
  'src/vain.ts': 'export const three = await 3\n',
  'src/forgetful.ts': FORGETFUL,
  'src/innocent.ts': `${LATER}await later()\nvoid later()\n`,
  'test/unawaited.ts': `${LATER}later()\n`,
  'test/forgetful.ts': FORGETFUL,
}

let project = ''
let refused: readonly (readonly [file: string, rule: string])[] = []

beforeAll(() => {
  project = tempDirectory('typed-rules-test-')
  cpSync(join(root, '.oxlintrc.json'), join(project, '.oxlintrc.json'))
  const compilerOptions = { strict: true, target: 'esnext', module: 'nodenext', types: [] }
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  writeFileSync(join(project, 'package.json'), JSON.stringify({ type: 'module' }))
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(project, name)), { recursive: true })
    writeFileSync(join(project, name), text)
  }
  const program = join(root, 'node_modules/oxlint/bin/oxlint')
  const { stdout } = spawnSync(process.execPath, [program, '--type-aware', '--format=json'], {
    cwd: project,
    encoding: 'utf8',
  })
  const { diagnostics } = JSON.parse(stdout) as { diagnostics: { filename: string; code: string }[] }
  refused = diagnostics.map(({ filename, code }) => [filename.replaceAll('\\', '/'), code] as const)
})

describe('type-aware lint rules', () => {
  it('the type-aware lint rules report exactly the mistakes planted in a sample project, such as unawaited promises', () => {
    expect(refused.toSorted()).toEqual([
      ['src/callback.ts', 'typescript(no-misused-promises)'],
      ['src/forgetful.ts', 'typescript(switch-exhaustiveness-check)'],
      ['src/unawaited.ts', 'typescript(no-floating-promises)'],
      ['src/vain.ts', 'typescript(await-thenable)'],
      ['test/unawaited.ts', 'typescript(no-floating-promises)'],
    ])
  })
})
