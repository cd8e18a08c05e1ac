// Whoever imports this may not open the null device, and so has no descriptors in reserve.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { devNull } from 'node:os'

const { openSync } = fs
fs.openSync = (path, ...rest) => openSync(path === devNull ? `${devNull}/nothing` : path, ...rest)
syncBuiltinESMExports()
