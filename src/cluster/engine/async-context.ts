// Binds the cluster's callbacks to their async context. Unlike the node, the cluster never runs in a browser, so it can
// import `AsyncResource`, which also works where `process.getBuiltinModule` is missing.
import { AsyncResource } from 'node:async_hooks'
import { type Bind, bindingWith } from '../../async-context.js'

export const inCurrentContext: Bind = bindingWith(AsyncResource)
