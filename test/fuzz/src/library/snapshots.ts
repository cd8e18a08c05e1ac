// Fuzz targets for snapshots and backups: the session table that precedes the state, the snapshot file header, and
// backup records.
import { createHash } from 'node:crypto'
import { BackupEncoder, PREAMBLE_BYTES, RECORD_HEAD_BYTES } from '../../../../dist/codec/backup-format.js'
import { crc32 } from '../../../../dist/codec/crc32.js'
import { configurationProblem } from '../../../../dist/core/index.js'
import { RaftError } from '../../../../dist/base/errors.js'
import { ChunkBuffer } from '../../../../dist/base/chunk-buffer.js'
import { BackupReader } from '../../../../dist/node/recovery/backup-reader.js'
import type { SessionRecord } from '../../../../dist/node/replicated/session-record.js'
import { prependSessions, takeSessions } from '../../../../dist/node/replicated/session-snapshot.js'
import {
  decodeHeader,
  encodeHeader,
  FIXED_HEADER_BYTES,
  type SnapshotHeader,
} from '../../../../dist/stores/files/snapshot-header.js'
import { isErrorWithCode } from '../harness/refusals.js'
import { bytesIn, inChunks } from '../harness/streams.js'
import { expectRoundTrip, expect, type FuzzTarget } from '../harness/target.js'
import { samples } from './message-samples.js'

const { meta } = samples.installSnapshot
const STATE = Buffer.from('the state of the machine')

const ANSWER = { sequence: 4, index: 20, term: 2, type: 'value', data: Uint8Array.of(1, 2, 3) } as const
const SESSION: SessionRecord = {
  id: 'one',
  openedAt: 12,
  ttlMs: 60_000,
  activeAt: 1_700_000_000_000,
  acknowledged: 3,
  lastSequence: 5,
  answers: [ANSWER, { ...ANSWER, sequence: 5, type: 'none', data: new Uint8Array(0) }],
  answersBytes: 131,
}

const sessionSnapshots: FuzzTarget = {
  name: 'session-snapshots',
  samples: async () => [
    await bytesIn(
      prependSessions([SESSION, { ...SESSION, id: 'two', answers: [], answersBytes: 0 }], inChunks(STATE, 9)),
    ),
    await bytesIn(prependSessions([], inChunks(STATE, 9))),
  ],
  async feed(input) {
    const whole = await sessionsIn(input, input.length)
    const cut = await sessionsIn(input, 7)
    expect(JSON.stringify(whole) === JSON.stringify(cut), 'smaller chunks make other sessions')
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

async function sessionsIn(input: Uint8Array, chunkBytes: number): Promise<unknown> {
  const pieces = new ChunkBuffer(inChunks(input, chunkBytes), 'the snapshot')
  const sessions = await takeSessions(pieces)
  return [sessions, Buffer.from(await bytesIn(pieces.rest())).toString('hex')]
}

const HEADER: SnapshotHeader = { meta, sizeBytes: 2 ** 33, digest: new Uint8Array(32).fill(9), complete: true }
const HEADER_CRC_OFFSET = 12

const snapshotFiles: FuzzTarget = {
  name: 'snapshot-files',
  samples: () => [encodeHeader(HEADER), encodeHeader({ ...HEADER, complete: false })],
  words: ['null', '[]', '{}', '"members":', '"votersOutgoing":', '1e999'],
  seal(input) {
    if (input.length < FIXED_HEADER_BYTES) return
    const view = new DataView(input.buffer, input.byteOffset)
    view.setUint32(8, input.length - FIXED_HEADER_BYTES)
    view.setUint32(HEADER_CRC_OFFSET, crc32(input.subarray(16), crc32(input.subarray(0, HEADER_CRC_OFFSET))))
  },
  feed(input) {
    const header = storedHeader(input)
    // Validate the configuration, as node startup does.
    if (configurationProblem(header.meta.configuration) !== null) return
    expectRoundTrip(header, encodeHeader, storedHeader)
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

function storedHeader(bytes: Uint8Array): SnapshotHeader {
  return decodeHeader(bytes, (reason) => new RaftError('RAFT_CORRUPTION', reason))
}

const backups: FuzzTarget = {
  name: 'backups',
  samples() {
    const encoder = new BackupEncoder()
    const parts = [
      encoder.begin({ clusterId: 'blue', meta }),
      encoder.chunk(STATE),
      encoder.chunk(STATE),
      encoder.end(),
    ]
    return [Buffer.concat(parts)]
  },
  seal: sealBackup,
  async feed(input) {
    for (const chunkBytes of [input.length, 5]) {
      const reader = new BackupReader(inChunks(input, chunkBytes))
      await reader.header()
      await bytesIn(reader.chunks())
      await reader.close()
    }
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

/** Recomputes each record's CRC, and the last record's digest of everything before it. */
function sealBackup(input: Uint8Array): void {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
  for (let at = PREAMBLE_BYTES; at + RECORD_HEAD_BYTES <= input.length;) {
    const end = at + RECORD_HEAD_BYTES + view.getUint32(at + 9)
    if (end > input.length) return
    if (end === input.length && end - 32 > at) {
      input.set(createHash('sha256').update(input.subarray(0, at)).digest(), end - 32)
    }
    view.setUint32(at, crc32(input.subarray(at + 4, end)))
    at = end
  }
}

export const SNAPSHOT_TARGETS: readonly FuzzTarget[] = [sessionSnapshots, snapshotFiles, backups]
