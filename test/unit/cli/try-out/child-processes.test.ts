import { expect, it } from 'vitest'
import { ChildProcesses } from '../../../../src/cli/try-out/child-processes.js'

it('helios-raft try fails if the program to run does not exist, and the error names the directory that was searched', async () => {
  const copies = new ChildProcesses({ ids: ['a', 'b', 'c'], program: 'nothing.mjs', rest: [] })
  await expect(copies.run()).rejects.toThrow(`there is no program 'nothing.mjs' in ${process.cwd()}`)
})
