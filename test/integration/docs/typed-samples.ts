// Extracts a page's TypeScript samples as JavaScript, which every supported Node.js release runs.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { tempDirectory } from '../../support/temp-directory.js'
import { toJavaScript } from './find-state-machines.js'
import { root } from './samples.js'

/**
 * Writes each sample `NAME.mts` in the text as `NAME.mjs`, and returns their directory. It is inside the package, so
 * that `helios-raft` resolves to the built package.
 */
export function typedSamplesIn(text: string): string {
  const directory = tempDirectory('docs-', { parent: join(root, 'data') })
  for (const [, code = '', name = ''] of text.matchAll(/```ts\n(\/\/ (\S+)\.mts\n[^]*?)```/g)) {
    writeFileSync(join(directory, `${name}.mjs`), toJavaScript(code))
  }
  return directory
}
