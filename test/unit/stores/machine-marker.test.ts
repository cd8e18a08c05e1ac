// MachineMarker is the file by which a machine recognizes the owners that ran on it. It is in a world-writable directory.
import { execFileSync } from 'node:child_process'
import { rm, stat } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { MachineMarker } from '../../../src/stores/files/machine.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

test.runIf(has('linux') && has('mkfifo'))(
  "the directory lock's per-machine marker file can be read and written without blocking when a FIFO has been put at its path",
  async () => {
    const directory = tempDirectory('helios-note-')
    const { dev, ino } = await stat(directory)
    const path = `/dev/shm/helios-raft-${process.getuid?.()}-${dev}-${ino}`
    try {
      // Inodes are reused, so a process that another test killed may have left its file under this one.
      await rm(path, { force: true })
      execFileSync('mkfifo', [path])
      const note = await MachineMarker.forDirectory(directory)
      expect(await note.holds('a text\n')).toBe(false)
      await note.write('a text\n')
      expect(await note.holds('a text\n')).toBe(true)
      await note.remove()
    } finally {
      await rm(path, { force: true })
    }
  },
)
