// A lint rule against literals that are built only to be taken apart, which packs several statements into one line.
import { ruleAgainst } from './rule-against.js'

const PLAIN_ARRAY = 'ArrayExpression:not(:has(> SpreadElement))'
const DESTRUCTURING = 'VariableDeclarator[id.type="ArrayPattern"]'
const DECLARE_SEPARATELY = 'declare each variable in a statement of its own'

/** Lint rule: no `const [a, b] = [x, y]`, `...{ a, b }` or `...[a, b]`. A swap is an assignment, and so is allowed. */
export const noPackedStatements = ruleAgainst({
  [`${DESTRUCTURING} > ${PLAIN_ARRAY}`]: DECLARE_SEPARATELY,
  [`${DESTRUCTURING} > TSAsExpression > ${PLAIN_ARRAY}`]: DECLARE_SEPARATELY,
  'SpreadElement > ObjectExpression': 'list these properties without the spread',
  'SpreadElement > ArrayExpression': 'list these elements without the spread',
})
