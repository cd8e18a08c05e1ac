// Two copies of the library in one process: from two versions in node_modules, from two bundles, or by `import` beside `require`.
import { afterEach, expect, it } from 'vitest'
import { cleanUp, root, run } from '../docs/samples.js'
import { has } from '../../support/facilities.js'

afterEach(cleanUp)

it.runIf(has('unixSignals'))(
  "two copies of the library loaded in one process can use each other's transports and one metrics registry, and both shut down on a signal",
  async () => {
    const { printed } = await run(root, ['test/integration/node/two-copies.mjs'])
    expect(printed.split('\n')).toEqual([
      'two copies: true',
      'require of Node.js adds none: true',
      'a is at 127.0.0.1:PORT',
      'terms told: 2',
      'a is closed',
      'b is closed',
      '',
    ])
  },
)
