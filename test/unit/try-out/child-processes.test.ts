import { expect, it } from 'vitest'
import { ChildProcesses } from '../../../src/try-out/child-processes.js'

it('ChildProcesses starts nothing if the program does not exist, and names the directory it searched', async () => {
  const copies = new ChildProcesses({ ids: ['a', 'b', 'c'], program: 'nothing.mjs', rest: [] })
  await expect(copies.run()).rejects.toThrow(`there is no program 'nothing.mjs' in ${process.cwd()}`)
})
