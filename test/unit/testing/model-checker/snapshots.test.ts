// The model checker's recovery from a snapshot and a log, and its snapshot message.
import { describe, expect, it } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { messageText } from '../../../../src/testing/model-checker/packet.js'
import { installMessage, receivedSnapshot, recovered } from '../../../../src/testing/model-checker/snapshots.js'
import { EMPTY_DISK, type Snapshot } from '../../../../src/testing/model-checker/disk.js'

const configuration = bootstrapConfiguration([{ id: 'a', address: 'a' }])
const snapshot: Snapshot = {
  meta: {
    lastIncludedIndex: 2,
    lastIncludedTerm: 3,
    lastIncludedTimestamp: 0,
    configuration,
    configurationIndex: 1,
  },
  terms: [1, 3],
}

describe('recovery from a snapshot and a log', () => {
  it("the model checker's crash recovery keeps the whole log if the log contains the snapshot's last entry", () => {
    const disk = { ...EMPTY_DISK, snapshot, terms: [1, 3, 3] }
    expect(recovered(disk)).toEqual(disk)
    expect(recovered({ ...disk, baseIndex: 2 })).toEqual({ ...disk, baseIndex: 2 })
  })

  it.each([[[]], [[1]], [[1, 2, 2]]])(
    "the model checker's crash recovery discards a log that lacks the snapshot's last entry (entry terms: %o)",
    (terms) => {
      const disk = { ...EMPTY_DISK, snapshot, terms, configurations: [{ index: 1, configuration }] }
      const after = { baseIndex: 2, terms: [1, 3], configurations: [{ index: 1, configuration }] }
      expect(recovered(disk)).toEqual({ ...disk, ...after })
    },
  )
})

describe('the modelled InstallSnapshot message', () => {
  it('the model checker sends a whole snapshot in a single InstallSnapshot message', () => {
    const message = installMessage({ to: 'c', term: 4, addedAt: 0, transfer: 1 }, snapshot)
    expect(receivedSnapshot(message)).toEqual(snapshot)
    expect(messageText(message)).toBe('sends snapshot 2:3 of [1 3] with 1{a}, transfer 1, term 4')
  })
})
