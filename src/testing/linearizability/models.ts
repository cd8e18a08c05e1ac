// The built-in models, by name.
import { withKnownOperations } from './known-operations.js'
import { cas } from './models/cas.js'
import { counter } from './models/counter.js'
import { kv } from './models/kv.js'
import { listAppend } from './models/list-append.js'
import { lock } from './models/lock.js'
import { register } from './models/register.js'
import { ttlKv } from './models/ttl-kv.js'

interface Models {
  readonly register: typeof register
  readonly cas: typeof cas
  readonly kv: typeof kv
  readonly ttlKv: typeof ttlKv
  readonly counter: typeof counter
  readonly listAppend: typeof listAppend
  readonly lock: typeof lock
}

/** Sequential objects to check histories against. Each function documents what its inputs and outputs mean. */
export const models: Models = {
  register: withKnownOperations(['read', 'write'], register),
  cas: withKnownOperations(['read', 'write', 'cas'], cas),
  kv: withKnownOperations(['get', 'set', 'del', 'cas', 'add'], kv),
  ttlKv: withKnownOperations(['get', 'set', 'del'], ttlKv),
  counter: withKnownOperations(['read', 'add'], counter),
  listAppend: withKnownOperations(['append', 'read'], listAppend),
  lock: withKnownOperations(['acquire', 'release'], lock),
}
