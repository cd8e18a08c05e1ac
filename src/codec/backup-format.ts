// The backup file format: magic and version, followed by records (one header, chunks of the state, one trailer). Each
// record has a sequence number, a length and a CRC, so an error can give the position of a corrupt, missing or
// reordered record. The trailer holds a digest of all preceding bytes. The total size is not known in advance. Does no
// I/O. Sources: H60, H89.
import type { SnapshotMeta } from '../core/types.js'
import { RaftError } from '../base/errors.js'
import { ByteReader, ByteWriter } from './binary.js'
import { text } from './membership-fields.js'
import { portableCrc32 } from './portable-crc32.js'
import { Sha256 } from './sha256.js'
import { digest, DIGEST_BYTES, snapshotMeta } from './snapshot-field.js'
import { viewOf } from '../base/values.js'

/** Magic number at the start of a backup: 'HRBK' in ASCII. */
const MAGIC = 0x4852424b
const VERSION = 1
/** Size of the preamble: magic (4 bytes), version (1). */
export const PREAMBLE_BYTES = 5
/**
 * Size of a record header: CRC-32 of the rest of the record (4 bytes), type (1), sequence number (4), payload length
 * (4).
 */
export const RECORD_HEAD_BYTES = 13
/** Maximum payload size of a record. */
export const MAX_RECORD_BYTES: number = 1024 * 1024
const MAX_NUMBER = 0xffff_ffff
/** Size of the trailer payload: chunk count (8 bytes), state size (8), digest. */
const TRAILER_BYTES = 16 + DIGEST_BYTES

const TYPES = ['header', 'chunk', 'trailer'] as const
export type BackupRecordType = (typeof TYPES)[number]

/** Metadata stored at the start of a backup. */
export interface BackupHeader {
  /** Id of the cluster that the backup was taken from; '' if it has none. */
  readonly clusterId: string
  /** Log position, log time and configuration of the backed-up state. */
  readonly meta: SnapshotMeta
}

/** The header fields of a record that are checked before waiting for its payload. */
interface RecordHead {
  readonly type: BackupRecordType
  readonly payloadBytes: number
}

/**
 * Encodes one backup: call `begin`, `chunk` any number of times, then `end`. Each call returns the next bytes to write.
 */
export class BackupEncoder {
  readonly #digest: Sha256 = new Sha256()
  #number = 0
  #sizeBytes = 0

  begin({ clusterId, meta }: BackupHeader): Uint8Array<ArrayBuffer> {
    const payload = new ByteWriter(new Uint8Array(text.sizeOf(clusterId) + snapshotMeta.sizeOf(meta)), 0)
    text.write(payload, clusterId, 'clusterId')
    snapshotMeta.write(payload, meta, 'meta')
    const record = this.#record('header', payload.bytes)
    const bytes = new ByteWriter(new Uint8Array(PREAMBLE_BYTES + record.byteLength), 0)
    bytes.uint32(MAGIC)
    bytes.uint8(VERSION)
    bytes.raw(record)
    this.#digest.update(bytes.bytes)
    return bytes.bytes
  }

  /** Encodes the next chunk of the state, at most MAX_RECORD_BYTES. Keeps no reference to `content`. */
  chunk(content: Uint8Array): Uint8Array<ArrayBuffer> {
    this.#sizeBytes += content.byteLength
    const record = this.#record('chunk', content)
    this.#digest.update(record)
    return record
  }

  end(): Uint8Array<ArrayBuffer> {
    const payload = new ByteWriter(new Uint8Array(TRAILER_BYTES), 0)
    payload.integer(this.#number - 1)
    payload.integer(this.#sizeBytes)
    payload.raw(this.#digest.digest())
    return this.#record('trailer', payload.bytes)
  }

  #record(type: BackupRecordType, payload: Uint8Array): Uint8Array<ArrayBuffer> {
    if (payload.byteLength > MAX_RECORD_BYTES || this.#number > MAX_NUMBER) {
      const found = `record ${this.#number} of a backup has ${payload.byteLength} bytes`
      throw new RaftError(
        'RAFT_TOO_LARGE',
        `${found}: at most ${MAX_RECORD_BYTES} bytes and ${MAX_NUMBER} records are possible`,
      )
    }
    const writer = new ByteWriter(new Uint8Array(RECORD_HEAD_BYTES + payload.byteLength), 4)
    writer.uint8(TYPES.indexOf(type) + 1)
    writer.uint32(this.#number++)
    writer.uint32(payload.byteLength)
    writer.raw(payload)
    writer.offset = 0
    writer.uint32(portableCrc32(writer.bytes.subarray(4)))
    return writer.bytes
  }
}

/**
 * Validates one backup incrementally, in order. Throws RAFT_CORRUPTION with the position of the damage, or RAFT_VERSION
 * if a newer release wrote the backup in a newer format.
 */
export class BackupDecoder {
  readonly #digest: Sha256 = new Sha256()
  #offset = 0
  #number = 0
  #sizeBytes = 0

  /** Position of the next byte in the backup. */
  get offset(): number {
    return this.#offset
  }

  /** Validates the first PREAMBLE_BYTES of the backup. */
  preamble(bytes: Uint8Array): void {
    const view = viewOf(bytes)
    if (view.getUint32(0) !== MAGIC) {
      throw this.corruptionError(
        'it does not start with the magic number of a backup (if it is compressed or encrypted, undo that first)',
      )
    }
    const version = view.getUint8(4)
    if (version !== VERSION) {
      throw new RaftError(
        'RAFT_VERSION',
        `the backup has format version ${version} (byte 4), and this release reads ${VERSION}: use a release at ` +
          'least as new as the one that wrote it; nothing was restored',
      )
    }
    this.#digest.update(bytes)
    this.#offset += bytes.byteLength
  }

  /**
   * Parses the first RECORD_HEAD_BYTES of a record. The result is unverified until `record` has checked the whole
   * record.
   */
  head(bytes: Uint8Array): RecordHead {
    const view = viewOf(bytes)
    const type = TYPES[view.getUint8(4) - 1]
    if (type === undefined) throw this.corruptionError(`its type is ${view.getUint8(4)}`)
    const payloadBytes = view.getUint32(9)
    if (payloadBytes > MAX_RECORD_BYTES) {
      throw this.corruptionError(`it claims ${payloadBytes} bytes, more than a record can have`)
    }
    return { type, payloadBytes }
  }

  /** Checks a whole record. Returns its payload, a view of `bytes`. */
  record(bytes: Uint8Array): Uint8Array {
    const view = viewOf(bytes)
    if (view.getUint32(0) !== portableCrc32(bytes.subarray(4))) throw this.corruptionError('its CRC is wrong')
    const { type } = this.head(bytes)
    const number = view.getUint32(5)
    if (number !== this.#number) throw this.corruptionError(`record ${number} is in its place`)
    if ((type === 'header') !== (number === 0)) throw this.corruptionError(`a ${type} can't be there`)
    const payload = bytes.subarray(RECORD_HEAD_BYTES)
    if (type === 'trailer') this.#checkTrailer(payload)
    else this.#digest.update(bytes)
    if (type === 'chunk') this.#sizeBytes += payload.byteLength
    this.#offset += bytes.byteLength
    this.#number += 1
    return payload
  }

  /**
   * Decodes the payload of the header record, after `record` has checked it. The result shares no memory with
   * `payload`.
   */
  header(payload: Uint8Array): BackupHeader {
    const reader = new ByteReader(payload, 'the header of the backup')
    const header = { clusterId: text.read(reader, 'clusterId'), meta: snapshotMeta.read(reader, 'meta') }
    reader.end()
    const { lastIncludedIndex, lastIncludedTerm, configurationIndex } = header.meta
    if (lastIncludedIndex < 1 || lastIncludedTerm < 1 || configurationIndex > lastIncludedIndex) {
      reader.fail(
        `its position is index ${lastIncludedIndex}, term ${lastIncludedTerm}, configuration ${configurationIndex}`,
      )
    }
    return header
  }

  /** Builds a RAFT_CORRUPTION error that gives the position of the backup record being read. */
  corruptionError(reason: string): RaftError {
    const place = `byte ${this.#offset}, record ${this.#number}`
    return new RaftError(
      'RAFT_CORRUPTION',
      `the backup is damaged at ${place}: ${reason}; nothing was restored: use another copy of it, or another backup`,
    )
  }

  #checkTrailer(payload: Uint8Array): void {
    if (payload.byteLength !== TRAILER_BYTES) throw this.corruptionError(`its trailer has ${payload.byteLength} bytes`)
    const reader = new ByteReader(payload, 'the trailer of the backup')
    const chunkCount = reader.integer('chunkCount')
    const sizeBytes = reader.integer('sizeBytes')
    const announced = digest.read(reader, 'digest')
    if (chunkCount !== this.#number - 1 || sizeBytes !== this.#sizeBytes) {
      const found = `${this.#number - 1} chunks with ${this.#sizeBytes} bytes`
      throw this.corruptionError(`it has ${found}, but its trailer says ${chunkCount} with ${sizeBytes}`)
    }
    const found = this.#digest.digest()
    if (found.some((byte, at) => byte !== announced[at])) {
      throw this.corruptionError('its content does not match the SHA-256 in its trailer')
    }
  }
}
