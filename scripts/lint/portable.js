// Lint rules against calls that work on Linux, but fail on Windows or in a path with a space or an accent.
import { ruleAgainst } from './rule-against.js'

const USE_COMMAND_LINE = 'use commandLine of scripts/build/programs.mjs'
const NO_SHELL = `a shell splits a path at its spaces: ${USE_COMMAND_LINE}`
/** A call whose first argument may be a program, followed by that program's arguments. */
const START = 'CallExpression[arguments.length>1]'

/** Lint rule: npm, npx and tar are started through scripts/build/programs.mjs, and nothing through an implicit shell. */
export const portablePrograms = ruleAgainst({
  'ObjectExpression > Property[key.name="shell"]': NO_SHELL,
  'ImportDeclaration[source.value=/child_process$/] > [imported.name=/^exec(Sync)?$/]': NO_SHELL,
  [`${START}[arguments.0.value=/^np[mx](.cmd)?$/][callee.name!="commandLine"]`]: `on Windows this is a batch file: ${USE_COMMAND_LINE}`,
  [`${START}[arguments.0.value="tar"]`]:
    'GNU tar misreads Windows paths: use extractArchive of scripts/build/programs.mjs',
})

/** Lint rule: no `rmSync` or `cpSync` (https://github.com/nodejs/node/issues/61067 and 54476). */
export const portableFiles = ruleAgainst({
  'Identifier[name=/^(rm|cp)Sync$/]':
    'on Windows, some Node.js releases skip a non-ASCII path here, or crash: use unlinkSync or node:fs/promises',
})
