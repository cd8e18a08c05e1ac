// Renews the heartbeat of a directory lock while the process has no free file descriptor, and prints the results.
import { closeSync, openSync } from 'node:fs'
import { OwnerFiles } from '../../../../dist/stores/files/owner-files.js'

const files = new OwnerFiles(process.argv[2])
await files.create('owner-1', 'before')
const held = []
try {
  for (;;) held.push(openSync(process.argv[2], 'r'))
} catch (error) {
  if (error.code !== 'EMFILE') throw error
}
const renewed = await Promise.all(['first ', 'after '].map((text) => files.renew('owner-1', text, () => true)))
const isForeign = !(await files.renew('owner-1', 'wrong!', () => false))
const isMissing = !(await files.renew('owner-2', 'wrong!', () => true))
const names = await files.names()
for (const descriptor of held) closeSync(descriptor)
const text = await files.read('owner-1')
await files.close()
console.log(JSON.stringify({ renewed, isForeign, isMissing, names, isSame: ['first ', 'after '].includes(text) }))
