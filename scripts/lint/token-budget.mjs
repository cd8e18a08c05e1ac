// Keeps `src` from growing. Comments, punctuation and line breaks don't count, so explanations and layout are free.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { codeTokensOf } from './code-tokens.mjs'

/** Raising the budget needs a maintainer's approval. */
const BUDGET = 430_000

/** Returns whether the code in `root`/src is within the budget, and a message that says by how much. */
export function checkTokens(root, budget) {
  const folder = join(root, 'src')
  const tokenCount = readdirSync(folder, { recursive: true })
    .filter((path) => /\.[cm]?[jt]sx?$/.test(path))
    .reduce((sum, path) => sum + codeTokensOf(readFileSync(join(folder, path), 'utf8')), 0)
  const isWithin = tokenCount <= budget
  const message = isWithin
    ? `src has ${tokenCount} tokens, ${budget - tokenCount} below its budget`
    : `src has ${tokenCount} tokens, ${tokenCount - budget} above its budget of ${budget}. ` +
      'Remove that many names, keywords or literals from any folder of src, and count again with `node scripts/lint/token-budget.mjs`. ' +
      "Raising BUDGET in that file needs a maintainer's approval."
  return { isWithin, message }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { isWithin, message } = checkTokens(fileURLToPath(new URL('../..', import.meta.url)), BUDGET)
  console.log(message)
  process.exitCode = isWithin ? 0 : 1
}
