// Lets one process at a time use a directory (H85). Node has no file locks, and a file with a process id proves nothing
// once ids are reused, as in containers. So each process that wants the directory makes a sign of life there, a file
// under a name of its own that it rewrites all the time. It owns the directory as soon as it finds no other sign.
//
// Why there is at most one owner: of two processes, the later one to make its sign finds the other's. It only gets past
// that one when its own machine knows that the process has ended, or after SILENCE_MS without a change. By then the
// other has stopped writing: FRESH_MS after its last renewal began. No step needs a file system with locks, only that a
// file that one machine has closed reads the same elsewhere from the next `open` on, as NFS and SMB promise.
import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { RaftError } from '../../errors.js'
import type { StorePlace } from '../../interfaces/log-store.js'
import { hasCode } from '../../values.js'
import { DESCRIPTOR_RESERVE } from './descriptor-reserve.js'
import { warningsAbout } from './file-system.js'
import { type Machine, MachineNote, THIS_MACHINE } from './machine.js'
import { idsAmong, OwnerFiles, SERVES, SIGN, SOCKET, STARTS } from './owner-files.js'
import { OwnerSocket } from './owner-socket.js'

/** Time between two renewals. */
export const BEAT_MS = 1_000
/** Without a change for this long, an owner counts as ended. */
export const SILENCE_MS = 4_000
/**
 * For this long after a renewal, nobody else can have the directory. The time left until SILENCE_MS is for a write
 * under way.
 */
const FRESH_MS = 2_500
/** For this long after a renewal, nobody else has had the directory. The rest is for clocks that differ. */
const ALONE_MS = 3_500
/**
 * Pause between two checks of another sign. The first ones are shorter, since a race between two starting processes
 * resolves quickly.
 */
const GLANCE_MS = 250
const FIRST_GLANCE_MS = 10
/**
 * The most silence that one more check can prove. When the directory's file server stalls, a live owner is silent too;
 * it needs fewer than this many checks to come back.
 */
const PROVEN_MS = 500
const SIGN_LOST = 'the file by which this process shows that it lives was removed or changed'

const owners = new WeakMap<object, string>()

/** Who has the directory, such as `process 7`, if `take` was refused with this error because somebody does. */
export function ownerIn(error: unknown): string | undefined {
  return owners.get(error as object)
}

/** What a store holds. It can be taken again after it was released, each time by a new `Claim`. */
export class DirectoryLock implements StorePlace {
  warnings: readonly string[] = []
  lost: Promise<Error> = new Promise(() => undefined)
  readonly #directory: string
  #claim: Claim | null = null

  /** `directory` is an absolute path and must exist. */
  constructor(directory: string) {
    this.#directory = directory
  }

  /**
   * Rejects with RAFT_LOCKED if the directory is in use, and names the process if it is known. Takes a few seconds if
   * the previous owner ended without releasing it on another machine, or before this machine was started.
   */
  async take(): Promise<void> {
    const directory = this.#directory
    if (this.#claim !== null) throw inUse(directory, 'this process')
    const claim = new Claim(directory, `${process.pid}-${randomUUID().slice(0, 8)}`, {
      files: new OwnerFiles(directory),
      socket: new OwnerSocket(directory),
      note: await MachineNote.about(directory),
      machine: THIS_MACHINE,
    })
    if (this.#claim === null) DESCRIPTOR_RESERVE.hold()
    this.#claim = claim
    this.lost = claim.lost
    try {
      await claim.take()
      this.warnings = await warningsAbout(directory)
    } catch (error) {
      await this.release()
      throw hasCode(error, 'EADDRINUSE') ? inUse(directory) : error
    }
  }

  /** Writes into the directory. Rejects with RAFT_LOCKED if another process has it. */
  guard<T>(write: () => Promise<T>): Promise<T> {
    return this.#claim === null ? write() : this.#claim.guard(write)
  }

  /** Idempotent. */
  async release(): Promise<void> {
    const claim = this.#claim
    this.#claim = null
    if (claim !== null) DESCRIPTOR_RESERVE.release()
    await claim?.release()
  }
}

/** All that a claim touches, so that a test can put a model of several machines in its place. */
export interface LockEnvironment {
  readonly files: Pick<OwnerFiles, keyof OwnerFiles>
  readonly socket: Pick<OwnerSocket, keyof OwnerSocket>
  readonly note: Pick<MachineNote, keyof MachineNote>
  readonly machine: Machine
}

/** What was seen of another process. */
interface Sight {
  /** Content of its sign. */
  readonly text: string
  readonly seenAt: number
  /** How long the sign has had this text, as far as can be proven. */
  readonly silentMs: number
  /** Once it was seen alive, it `lives` until it has `ended`. */
  readonly state: 'lives' | 'ended' | 'unknown'
}

interface Moment {
  readonly now: number
  readonly wallTime: number
}

const NEVER: Moment = { now: Number.NEGATIVE_INFINITY, wallTime: 0 }

/** One process's claim to a directory, from its first sign of life until it gives up, loses or releases the directory. */
export class Claim {
  #tellLost: (error: Error) => void = () => undefined
  /** Resolves when an owner finds that it lost the directory, even if nobody writes. */
  readonly lost: Promise<Error> = new Promise((resolve) => {
    this.#tellLost = resolve
  })
  readonly #directory: string
  readonly #id: string
  readonly #around: LockEnvironment
  readonly #host = hostname()
  /** What the sign may hold: the last renewal, and one whose write failed or is under way. */
  #texts: readonly string[] = []
  #isOwner = false
  /** When the last renewal began. */
  #renewedAt: Moment = NEVER
  /** When the last renewal that keeps everybody else out began. */
  #safeFrom: Moment = NEVER
  #looking: Promise<void> | null = null
  /** Why nothing more may be written. */
  #end: Error | null = null
  #stopBeat: (() => void) | null = null

  /** `id` begins with the id of the process, and is used once. */
  constructor(directory: string, id: string, around: LockEnvironment) {
    this.#directory = directory
    this.#id = id
    this.#around = around
  }

  /** Resolves as soon as no other process has the directory. Rejects with RAFT_LOCKED, or with the system's error. */
  async take(): Promise<void> {
    const { files, socket, machine } = this.#around
    const text = this.#nextText()
    this.#texts = [text]
    await files.create(SIGN + this.#id, text)
    const hasSocketFile = await socket.listen(SOCKET + this.#id)
    await this.#giveWayToOlderReleases()
    await this.#confirm()
    this.#isOwner = true
    // Others that start now see by the new state that they are late.
    await this.#look()
    // If the sign can't be renewed, the next write tries it again and reports why.
    this.#stopBeat = machine.every(BEAT_MS, () => void this.#look().catch(() => undefined))
    // A process of an older release that connected before we listened mistook our socket for an abandoned one.
    if (hasSocketFile && !(await files.names()).includes(SOCKET + this.#id)) throw inUse(this.#directory)
  }

  /**
   * A process that was suspended may have been presumed dead. It then checks the directory before it writes, and again
   * before it reports that the write is done.
   */
  async guard<T>(write: () => Promise<T>): Promise<T> {
    if (!this.#isSafeFor(FRESH_MS)) await this.#confirm()
    const result = await write()
    if (!this.#isSafeFor(ALONE_MS)) await this.#confirm()
    return result
  }

  /** Called once, also after `take` failed. */
  async release(): Promise<void> {
    const { files, socket, note } = this.#around
    await socket.close()
    this.#stopBeat?.()
    const isOwnSign = this.#end === null
    this.#end ??= noLongerOwned(this.#directory, 'it was given back')
    await this.#looking?.catch(() => undefined)
    // After a loss the sign may be that of a copy of this process, as on a cloned machine. A sign that stays costs the
    // next owner a few seconds.
    if (isOwnSign) await this.#removeFilesOf(this.#id).catch(() => undefined)
    files.close()
    await note.remove()
  }

  /** Releases up to 0.1 have a socket, and no sign. */
  async #giveWayToOlderReleases(): Promise<void> {
    const { files, socket } = this.#around
    const names = await files.names()
    for (const id of idsAmong(names, SOCKET)) {
      if (id === this.#id || names.includes(SIGN + id)) continue
      const answer = await socket.ask(SOCKET + id)
      if (answer === 'lives') throw inUse(this.#directory, described(id))
      if (answer === 'unknown' && (await files.names()).includes(SOCKET + id)) throw undecided(this.#directory, id)
      // Each name is used once, so nobody can listen there again.
      await files.remove(SOCKET + id).catch(() => undefined)
    }
  }

  /** Resolves when nobody else can have the directory, for as long as a write that starts now takes. */
  async #confirm(): Promise<void> {
    while (!this.#isSafeFor(FRESH_MS)) await this.#look()
  }

  /** Beats and writes share the check that is under way. */
  #look(): Promise<void> {
    this.#looking ??= this.#lookOnce().finally(() => {
      this.#looking = null
    })
    return this.#looking
  }

  async #lookOnce(): Promise<void> {
    await this.#renew()
    // After a longer silence another process may have presumed this one dead before it saw the renewal.
    if (!this.#isSafeFor(ALONE_MS)) await this.#becomeAlone()
    this.#safeFrom = this.#renewedAt
  }

  /** Who else wants the directory? Resolves when there is no sign but this one, which has just been renewed. */
  async #becomeAlone(): Promise<void> {
    const { files, machine } = this.#around
    const sights = new Map<string, Sight>()
    /** A list of names may be older than the files. */
    const gone = new Set<string>()
    for (let pauseMs = FIRST_GLANCE_MS; ; pauseMs = Math.min(GLANCE_MS, pauseMs * 2)) {
      const ids = idsAmong(await files.names(), SIGN)
      if (!ids.includes(this.#id)) throw this.#lose(SIGN_LOST)
      const others = ids.filter((id) => id !== this.#id && !gone.has(id))
      if (others.length === 0) return
      for (const id of others) {
        const sight = await this.#glanceAt(id, sights.get(id))
        if (sight !== null && (await this.#waitsFor(id, sight))) sights.set(id, sight)
        else gone.add(id)
      }
      if (others.some((id) => !gone.has(id))) await machine.sleep(pauseMs)
      await this.#renew()
    }
  }

  /** Is that process alive? Null when its sign is gone. */
  async #glanceAt(id: string, before: Sight | undefined): Promise<Sight | null> {
    const { files, socket, note, machine } = this.#around
    const askedAt = machine.now()
    const text = await files.read(SIGN + id)
    if (text === null) return null
    const answer = await socket.ask(SOCKET + id)
    // The socket of another machine refuses, too, and its process isn't seen here. Only the note tells them apart.
    const endedHere = answer === 'refused' && !machine.isRunning(pidOf(id)) && (await note.holds(text))
    const silentMs = before?.text === text ? before.silentMs + Math.min(PROVEN_MS, askedAt - before.seenAt) : 0
    const sight = { text, silentMs, seenAt: machine.now() }
    if (endedHere || silentMs >= SILENCE_MS) return { ...sight, state: 'ended' }
    const lives = answer === 'lives' || (before !== undefined && (before.text !== text || before.state === 'lives'))
    return { ...sight, state: lives ? 'lives' : 'unknown' }
  }

  /**
   * Who gets the directory? A process that has ended is cleared away. This one gives way, and rejects, to a living owner,
   * and among several that start at once to the one with the lowest id. For any other it waits.
   */
  async #waitsFor(id: string, { text, state }: Sight): Promise<boolean> {
    // If this process was suspended since it checked, the other one may have come back and have the directory.
    if (state === 'ended' && this.#isRecent(this.#renewedAt, FRESH_MS)) {
      await this.#removeFilesOf(id)
      return false
    }
    const hasPrecedence = text.includes(SERVES) || (!this.#isOwner && id < this.#id)
    if (state === 'lives' && hasPrecedence) throw this.#lose('another process has the directory', described(id, text))
    return true
  }

  async #removeFilesOf(id: string): Promise<void> {
    await this.#around.files.remove(SOCKET + id)
    await this.#around.files.remove(SIGN + id)
  }

  /** Gives the sign a new text, unless somebody else removed or changed it. */
  async #renew(): Promise<void> {
    if (this.#end !== null) throw this.#end
    const { files, note, machine } = this.#around
    const text = this.#nextText()
    // Before the sign, so that the note holds whatever a kill leaves there.
    if (this.#isOwner) await note.write([...this.#texts, text].join(''))
    let began = NEVER
    const isOwnSign = await files.renew(SIGN + this.#id, text, (found) => {
      if (!this.#texts.includes(found)) return false
      // Nobody sees the new text earlier. What it took to get here must not count: a busy machine would never be fresh.
      began = { now: machine.now(), wallTime: machine.wallTime() }
      this.#texts = [found, text]
      return true
    })
    if (!isOwnSign) throw this.#lose(SIGN_LOST)
    this.#texts = [text]
    this.#renewedAt = began
  }

  #nextText(): string {
    const rest = JSON.stringify({ pid: pidOf(this.#id), host: this.#host, beat: randomUUID() })
    return `{${this.#isOwner ? SERVES : STARTS},${rest.slice(1)}\n`
  }

  /** The error for a process that doesn't get the directory, or for an owner that doesn't have it any more. */
  #lose(reason: string, winner?: string): Error {
    if (!this.#isOwner) return inUse(this.#directory, winner)
    if (this.#end === null) {
      this.#end = noLongerOwned(this.#directory, reason)
      this.#tellLost(this.#end)
    }
    return this.#end
  }

  #isSafeFor(limitMs: number): boolean {
    return this.#end === null && this.#isRecent(this.#safeFrom, limitMs)
  }

  /** By two clocks, since each misses some kind of pause. */
  #isRecent({ now, wallTime }: Moment, limitMs: number): boolean {
    const { machine } = this.#around
    return machine.now() - now < limitMs && Math.abs(machine.wallTime() - wallTime) < limitMs
  }
}

function pidOf(id: string): number {
  return Number.parseInt(id, 10)
}

/** The process with that id, and its machine if the text of its sign names another one. */
function described(id: string, text = ''): string {
  const host = /"host":"([^"\\]*)"/.exec(text)?.[1] ?? ''
  return `process ${pidOf(id)}${host === '' || host === hostname() ? '' : ` on the machine '${host}'`}`
}

function inUse(directory: string, owner = 'another process'): RaftError {
  const advice = 'Stop the other node, or give this one a directory of its own'
  const error = new RaftError('RAFT_LOCKED', `The directory '${directory}' is in use by ${owner}. ${advice}.`)
  owners.set(error, owner)
  return error
}

function undecided(directory: string, id: string): RaftError {
  const text = `Can't tell whether ${described(id)} still uses the directory '${directory}': '${join(directory, SOCKET + id)}' belongs to another user`
  return new RaftError('RAFT_LOCKED', `${text}. Stop that process if it runs. If it doesn't, remove that file.`)
}

function noLongerOwned(directory: string, reason: string): RaftError {
  const text = `The directory '${directory}' may belong to another process now, so nothing more is written there: ${reason}`
  const advice =
    'That happens when this process was suspended for a few seconds and another node was started on the directory, or when somebody removed the file. Make sure that only one node runs there, and start it again'
  return new RaftError('RAFT_LOCKED', `${text}. ${advice}.`, { outcome: 'unknown' })
}
