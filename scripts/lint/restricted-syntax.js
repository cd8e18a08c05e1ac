// Lint rules against single constructs of the language. Each is a rule of its own, so that a folder can have any of them.
import { ruleAgainst } from './rule-against.js'

const WHERE_ASYNC_LIVES = 'async code lives in node/, stores/ and transports/ only'
const BUILTIN_CLASS = '/^((Range|Type|Syntax)?Error|(Uint8)?Array|ArrayBuffer|Buffer|Object|Map|Set|Date|Promise)$/'

export const noDefaultExport = ruleAgainst({ ExportDefaultDeclaration: 'no default exports: an export has one name' })

export const noEnum = ruleAgainst({ TSEnumDeclaration: 'no enums: use a union of literals' })

export const noAsync = ruleAgainst({ ':function[async=true]': WHERE_ASYNC_LIVES, AwaitExpression: WHERE_ASYNC_LIVES })

export const noThrow = ruleAgainst({ ThrowStatement: 'the core throws only from assert' })

export const noLocale = ruleAgainst({
  'MemberExpression[property.name=/^(localeCompare|toLocale[A-Z]\\w*)$/]': 'the result depends on the machine',
})

/** Under Jest and in `vm`, code has its own built-in classes, but receives values from Node's main realm. */
export const noBuiltinInstanceof = ruleAgainst({
  [`BinaryExpression[operator='instanceof'][right.name=${BUILTIN_CLASS}]`]:
    'false for values of another realm: replace instanceof with a check from src/base/values.ts',
})
