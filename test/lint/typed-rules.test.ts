// Runs the type-aware lint rules with this project's configuration on a small project with deliberate mistakes.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { lintFiles } from './oxlint.js'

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

describe('type-aware lint rules', () => {
  it('the type-aware lint rules report exactly the mistakes planted in a sample project, such as unawaited promises', () => {
    const refused = lintFiles(FILES).map(({ file, rule }) => [file, rule])
    expect(refused.toSorted()).toEqual([
      ['src/callback.ts', 'typescript/no-misused-promises'],
      ['src/forgetful.ts', 'typescript/switch-exhaustiveness-check'],
      ['src/unawaited.ts', 'typescript/no-floating-promises'],
      ['src/vain.ts', 'typescript/await-thenable'],
      ['test/unawaited.ts', 'typescript/no-floating-promises'],
    ])
  })
})
