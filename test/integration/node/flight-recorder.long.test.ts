// Records and replays an incident with real processes, disks and sockets: leaders are killed under load, then each
// node's core replays all of its incarnations and reaches the same states.
import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { run } from './session-kill/cluster.mjs'

const FRAME_HEADER_BYTES = 9
const PROGRAM = fileURLToPath(new URL('session-kill/replay.mjs', import.meta.url))

interface Replayed {
  readonly steps: number
  readonly divergedAt: number | null
  readonly lives: number
  readonly nodes: readonly string[]
  readonly lastApplied: number
}

/** Replays a recording with the build that made it; the sources that tests import count as a different build. */
async function replayed(file: string): Promise<Replayed> {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, file])
  return JSON.parse(stdout) as Replayed
}

test("each node's flight recording, captured while leaders are killed under load, replays to the same states as the original run", async () => {
  const directory = tempDirectory('helios-flights-')
  const incident = { seconds: 8, leastKills: 2, killMs: 2_000, clients: 8 }
  const { acknowledged, kills } = await run({ directory, ...incident, flights: directory })

  let lives = 0
  for (const id of ['a', 'b', 'c']) {
    const found = await replayed(join(directory, `${id}.flight`))
    expect(found).toMatchObject({ divergedAt: null, nodes: [id] })
    expect(found.steps).toBeGreaterThan(acknowledged / 4)
    // Each acknowledged increment is one log entry, and all were applied before the nodes stopped.
    expect(found.lastApplied).toBeGreaterThan(acknowledged)
    lives += found.lives
  }
  expect(lives).toBe(3 + kills)

  const recording = await readFile(join(directory, 'a.flight'))
  const altered = join(directory, 'altered.flight')
  const bent = Buffer.from(recording)
  const middle = bent.length >> 1
  bent[middle] = (bent[middle] ?? 0) ^ 1
  await writeFile(altered, bent)
  expect(await replayed(altered)).toMatchObject({ code: 'RAFT_CORRUPTION' })

  const { build, bytes } = ofAnotherBuild(recording)
  await writeFile(altered, bytes)
  const message = new RegExp(`build 0123456789abcdef, and this is version .*, build ${build}`)
  expect(await replayed(altered)).toEqual({ code: 'RAFT_VERSION', message: expect.stringMatching(message) })
})

/** Returns the recording with a different build id in its first segment, and the original build id. */
function ofAnotherBuild(recording: Buffer): { readonly build: string; readonly bytes: Buffer } {
  const bytes = Buffer.from(recording)
  const payload = bytes.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + bytes.readUInt32BE(1))
  const build = /"build":"(\w+)"/.exec(payload.toString('latin1'))?.[1] ?? ''
  payload.write('0123456789abcdef', payload.indexOf(build), 'latin1')
  bytes.writeUInt32BE(crc32(payload), 5)
  return { build, bytes }
}
