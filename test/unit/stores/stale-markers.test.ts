// Tests which of the lock markers left by killed processes are removed.
import { mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  markerHeader,
  markerName,
  removeStaleMarkers,
  UNCHECKED_MARKER_MS,
} from '../../../src/stores/files/stale-markers.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PID = process.pid + 1
const HEARTBEAT = `{"state":"owner","pid":${PID},"host":"h","beat":"b"}\n`
const header = (directory: string, changes: object = {}): string =>
  `${JSON.stringify({ ...JSON.parse(markerHeader(directory)), pid: PID, ...changes })}\n`
const current = (directory: string): string => header(directory) + HEARTBEAT
const ofOtherContainer = (directory: string): string => header(directory, { namespaces: 'other' }) + HEARTBEAT

test.each([
  { what: 'a directory that is gone', text: current, isKept: false },
  { what: 'a directory that exists', text: current, exists: true, isOld: true, isKept: true },
  { what: 'a running process', text: current, isRunning: true, isOld: true, isKept: true },
  { what: 'another container, recently written', text: ofOtherContainer, isKept: true },
  { what: 'a process that wrote no header, recently written', text: () => HEARTBEAT, isKept: true },
  { what: 'a process that wrote no header, a day old', text: () => HEARTBEAT, isOld: true, isKept: false },
  { what: 'another program', text: () => `{"pid":${PID}}\n`, isOld: true, isKept: true },
])(
  'the cleanup of stale lock marker files, given the marker of $what, keeps it: $isKept',
  async ({ text, exists, isOld, isRunning = false, isKept }) => {
    const folder = tempDirectory('helios-markers-')
    const directory = join(tempDirectory('helios-markers-'), 'data')
    mkdirSync(directory)
    const name = markerName(statSync(directory, { bigint: true }))
    writeFileSync(join(folder, name), text(directory))
    const longAgo = new Date(Date.now() - 2 * UNCHECKED_MARKER_MS)
    if (isOld) utimesSync(join(folder, name), longAgo, longAgo)
    if (!exists) rmdirSync(directory)
    await removeStaleMarkers(folder, { read: (path) => readFileSync(path, 'utf8'), isRunning: () => isRunning })
    expect(readdirSync(folder)).toEqual(isKept ? [name] : [])
  },
)
