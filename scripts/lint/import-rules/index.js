// Which folder may import which. Each tree of sources has a list of rules, and everything that no rule allows is
// refused. An import never leads out of its tree, but for packages and the files that the tree lists as `shared`.
//
// The first rule whose `zone` contains a file applies to that file. `values` may be imported as they are, `types` only by
// `import type`; a zone may always import itself. `packages` are the bare specifiers allowed besides `node:*`, which
// `builtins` allows. With `compiled` a zone may use everything in `dist`. Paths are relative to the tree; `node/*.ts` means
// the files right in `node`, not in its folders.
import { atlas } from './atlas.js'
import { benchmarks } from './benchmarks.js'
import { library } from './library.js'
import { node } from './node.js'
import { playground } from './playground.js'
import { testing } from './testing.js'
import { tools } from './tools.js'

const FREE_ADDRESSES = 'test/support/free-addresses.js'
const FORKED_NODES = ['test/integration/support/forked-cluster.mjs', 'test/integration/support/node-process.mjs']

export const TREES = [
  { root: 'src', rules: [...library, ...node, ...testing] },
  { root: 'test/tools/src', rules: tools, shared: [FREE_ADDRESSES, ...FORKED_NODES] },
  { root: 'benchmarks/src', rules: benchmarks, shared: [FREE_ADDRESSES, 'scripts/build/programs.mjs'] },
  { root: 'playground/src', rules: playground, shared: ['test/tools/dist/bugs/node-bugs.js'] },
  { root: 'examples/atlas-kv/src', rules: atlas, shared: ['dist/transports/tcp/security/credential-text.js'] },
]
