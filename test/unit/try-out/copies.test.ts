import { expect, it } from 'vitest'
import { ChildProcesses } from '../../../src/try-out/child-processes.js'

it('starts no copy of a program that is not there, and says where it looked', async () => {
  const copies = new ChildProcesses({ ids: ['a', 'b', 'c'], program: 'nothing.mjs', rest: [] })
  await expect(copies.run()).rejects.toThrow(`there is no program 'nothing.mjs' in ${process.cwd()}`)
})
