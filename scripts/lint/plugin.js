// The project's own lint rules, as a plugin for oxlint. .oxlintrc.json says where each applies.
import { layers, publicOnly } from './layers.js'
import { noPackedStatements } from './packed-statements.js'
import { portableFiles, portablePrograms } from './portable.js'
import { noAsync, noBuiltinInstanceof, noDefaultExport, noEnum, noLocale, noThrow } from './restricted-syntax.js'

export default {
  meta: { name: 'helios' },
  rules: {
    layers,
    'no-async': noAsync,
    'no-builtin-instanceof': noBuiltinInstanceof,
    'no-default-export': noDefaultExport,
    'no-enum': noEnum,
    'no-locale': noLocale,
    'no-packed-statements': noPackedStatements,
    'no-throw': noThrow,
    'portable-files': portableFiles,
    'portable-programs': portablePrograms,
    'public-only': publicOnly,
  },
}
