// Wire format of membership changes (§6): configurations (encoded as in the log), the members that a change affects,
// and strings (as UTF-16 code units).
import { configurationProblem } from '../core/configuration.js'
import { decodeConfiguration, encodeConfiguration } from '../core/configuration-codec.js'
import type { MembershipChange } from '../core/membership-change.js'
import type { Configuration } from '../core/types.js'
import { bytes, type Field, oneOf, refuse, throwUnencodable } from './field.js'

/** Maximum number of UTF-16 code units in a string. */
const MAX_TEXT_LENGTH = 4_096

export const text: Field<string> = {
  sizeOf: (value) => 2 + 2 * value.length,
  write(writer, value, name) {
    if (value.length > MAX_TEXT_LENGTH) refuse(`the length of ${name}`, value.length, `at most ${MAX_TEXT_LENGTH}`)
    writer.uint16(value.length)
    for (let at = 0; at < value.length; at++) writer.uint16(value.charCodeAt(at))
  },
  read(reader, name) {
    const length = reader.uint16(`the length of ${name}`)
    if (length > MAX_TEXT_LENGTH) reader.fail(`${name} has ${length} characters, more than ${MAX_TEXT_LENGTH}`)
    reader.need(2 * length, name)
    let value = ''
    for (let at = 0; at < length; at++) value += String.fromCharCode(reader.uint16(name))
    return value
  },
}

/** A member list, encoded like a configuration but not validated as one. */
const members: Field<Configuration | null> = {
  sizeOf: (value) => bytes.sizeOf(encoded(value)),
  write: (writer, value, name) => bytes.write(writer, encoded(value), name),
  read(reader, name) {
    const held = bytes.read(reader, name)
    if (held.byteLength === 0) return null
    return decodeConfiguration(held) ?? reader.fail(`${name} is not a valid member list`)
  },
}

/** A configuration, or null (encoded as zero bytes). Both sender and receiver reject an invalid configuration. */
export const configurationOrNone: Field<Configuration | null> = {
  sizeOf: (value) => members.sizeOf(value),
  write(writer, value, name) {
    const problem = value === null ? null : configurationProblem(value)
    if (problem !== null) throwUnencodable(`${name} is not a configuration: ${problem}`)
    members.write(writer, value, name)
  },
  read(reader, name) {
    const configuration = members.read(reader, name)
    const problem = configuration === null ? null : configurationProblem(configuration)
    return problem === null ? configuration : reader.fail(`${name} is not a configuration: ${problem}`)
  },
}

/**
 * Field codec for a cluster configuration that must be present. Unlike `configurationOrNone`, it doesn't allow null.
 */
export const configuration: Field<Configuration> = {
  sizeOf: (value) => configurationOrNone.sizeOf(value),
  write: (writer, value, name) => configurationOrNone.write(writer, value, name),
  read: (reader, name) => configurationOrNone.read(reader, name) ?? reader.fail(`${name} is missing`),
}

const changeType = oneOf<MembershipChange['type'] | null>([null, 'add', 'update', 'promote', 'demote', 'remove', 'set'])

/** A requested membership change, or null. The leader validates the change itself. */
export const changeOrNone: Field<MembershipChange | null> = {
  sizeOf: (value) => 1 + members.sizeOf(asConfiguration(value)),
  write(writer, value, name) {
    changeType.write(writer, value?.type ?? null, name)
    members.write(writer, asConfiguration(value), name)
  },
  read(reader, name) {
    const type = changeType.read(reader, name)
    const asked = members.read(reader, name)
    if (type === null && asked === null) return null
    if (type === null || asked === null || asked.members.length === 0 || asked.votersOutgoing.length > 0) {
      return reader.fail(`${name} does not name the members to change`)
    }
    return { type, members: asked.members }
  },
}

function asConfiguration(change: MembershipChange | null): Configuration | null {
  return change === null ? null : { members: change.members, votersOutgoing: [] }
}

function encoded(value: Configuration | null): Uint8Array {
  return value === null ? new Uint8Array(0) : encodeConfiguration(value)
}
