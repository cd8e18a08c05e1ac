// Importing this module makes opening the null device fail, so the process has no descriptor reserve.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { devNull } from 'node:os'

const { openSync } = fs
fs.openSync = (path, ...rest) => openSync(path === devNull ? `${devNull}/nothing` : path, ...rest)
syncBuiltinESMExports()
