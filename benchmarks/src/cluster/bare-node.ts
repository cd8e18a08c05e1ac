// A baseline: the minimum that Node must do for a durable, replicated write. It sends a frame to two followers, writes
// it on all three, and responds once a majority has it. It batches and recycles its file like the library, but has no
// elections, checksums, timeouts or state machine.
import { constants, openSync, write, writeFileSync } from 'node:fs'
import type { Duplex } from 'node:stream'

const FILE_BYTES = 8 * 1024 * 1024
/** A frame begins with its length and sequence number. An acknowledgement is a frame without commands. */
const HEADER_BYTES = 8

/** Calls `done` when the bytes are durable. */
export type Save = (bytes: Buffer, done: () => void) => void

/** Preallocates the file, so that no write has to allocate blocks. Writes wrap around at the end of the file. */
export function recycledFile(path: string, fileBytes: number = FILE_BYTES): Save {
  writeFileSync(path, Buffer.alloc(fileBytes), { flush: true })
  const file = openSync(path, constants.O_WRONLY | constants.O_DSYNC)
  let position = 0
  return (bytes, done) => {
    if (position + bytes.length > fileBytes) position = 0
    write(file, bytes, 0, bytes.length, position, (error, written) => {
      if (written !== bytes.length) throw error ?? new Error(`only ${written} of ${bytes.length} B fit into ${path}`)
      done()
    })
    position += bytes.length
  }
}

/** Runs a follower. Frames that arrive during a write are batched into the next write. */
export function follow(leader: Duplex, save: Save): void {
  let waiting: Buffer[] = []
  let isWriting = false
  function flush(): void {
    const last = waiting.at(-1)
    if (isWriting || last === undefined) return
    const bytes = waiting.length === 1 ? last : Buffer.concat(waiting)
    waiting = []
    isWriting = true
    save(bytes, () => {
      isWriting = false
      leader.write(frameOf(numberOf(last), []))
      flush()
    })
  }
  readFrames(leader, (frames) => {
    waiting.push(...frames)
    flush()
  })
}

/**
 * Runs the leader and returns `propose`. Commands are batched into one frame if they arrive in the same event loop turn
 * or during a write.
 */
export function lead(followers: readonly [Duplex, Duplex], save: Save): (command: Uint8Array) => Promise<void> {
  const saved: [number, number, number] = [0, 0, 0]
  const unanswered: (() => void)[][] = []
  let commands: Uint8Array[] = []
  let callers: (() => void)[] = []
  let sent = 0
  let committed = 0
  let isWriting = false
  function acknowledge(node: number, number: number): void {
    saved[node] = number
    const majority = saved[0] + saved[1] + saved[2] - Math.min(...saved) - Math.max(...saved)
    for (; committed < majority; committed += 1) for (const answer of unanswered.shift() ?? []) answer()
  }
  function flush(): void {
    if (isWriting || commands.length === 0) return
    sent += 1
    const frame = frameOf(sent, commands)
    unanswered.push(callers)
    commands = []
    callers = []
    isWriting = true
    for (const follower of followers) follower.write(frame)
    save(frame, () => {
      isWriting = false
      acknowledge(0, sent)
      // Deferred, so that the callers that were just resolved can submit their next commands first.
      setImmediate(flush)
    })
  }
  for (const [at, follower] of followers.entries()) {
    readFrames(follower, (frames) => frames.forEach((frame) => acknowledge(at + 1, numberOf(frame))))
  }
  return (command) =>
    new Promise((resolve) => {
      callers.push(resolve)
      if (commands.push(command) === 1 && !isWriting) setImmediate(flush)
    })
}

function frameOf(number: number, commands: readonly Uint8Array[]): Buffer {
  const frame = Buffer.allocUnsafe(commands.reduce((bytes, { length }) => bytes + 4 + length, HEADER_BYTES))
  frame.writeUInt32LE(frame.length, 0)
  let at = frame.writeUInt32LE(number, 4)
  for (const command of commands) {
    frame.set(command, frame.writeUInt32LE(command.length, at))
    at += 4 + command.length
  }
  return frame
}

const numberOf = (frame: Buffer): number => frame.readUInt32LE(4)

function readFrames(socket: Duplex, take: (frames: readonly Buffer[]) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    const frames: Buffer[] = []
    while (rest.length >= HEADER_BYTES && rest.length >= rest.readUInt32LE(0)) {
      frames.push(rest.subarray(0, rest.readUInt32LE(0)))
      rest = rest.subarray(rest.readUInt32LE(0))
    }
    take(frames)
  })
}
