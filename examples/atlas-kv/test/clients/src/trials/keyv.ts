// Trial of Keyv's Redis store: a cache with namespaces and TTLs.
import { createKeyv } from '@keyv/redis'
import { setTimeout as wait } from 'node:timers/promises'
import { packageVersion } from '../package-version.js'
import { expectEqual, type Trial } from '../trial.js'

export const KEYV: readonly Trial[] = [
  {
    library: '@keyv/redis',
    version: () => packageVersion('@keyv/redis'),
    tried: 'a cache: values that end, and clear() of one namespace',
    async run(cluster) {
      const uri = `redis://127.0.0.1:${await cluster.followerPort()}`
      const mine = createKeyv(uri, { namespace: 'mine' })
      const theirs = createKeyv(uri, { namespace: 'theirs' })
      try {
        await mine.set('object', { n: [1, 2] })
        await mine.set('short', 'v', 50)
        await theirs.set('object', 'other')
        expectEqual(await mine.get('object'), { n: [1, 2] }, 'a value')
        while ((await mine.get('short')) !== undefined) await wait(10)
        await mine.clear()
        expectEqual([await mine.get('object'), await theirs.get('object')], [null, 'other'], 'after clear()')
        return 'as it should'
      } finally {
        await mine.disconnect()
        await theirs.disconnect()
      }
    },
  },
]
