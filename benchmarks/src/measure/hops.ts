// Breaks down the latency of a single write. Each process timestamps its socket and disk activity by patching Node's
// APIs, so the library and the baseline program are timed the same way. The events are joined on the monotonic clock
// that all processes of a machine share.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { Worker } from 'node:worker_threads'

type Kind = 'call' | 'answer' | 'sent' | 'received' | 'writing' | 'written'

export interface IoEvent {
  readonly kind: Kind
  readonly atUs: number
  readonly bytes: number
}

export const HOPS = [
  'leader: from the call to its socket',
  'to the faster follower',
  'follower: until its write begins',
  'follower: durable write',
  'follower: until it replies',
  'back to the leader',
  'leader: until the call resolves',
] as const

type Call = (...args: unknown[]) => unknown

/** Records the I/O events of one process. */
export class IoRecorder {
  #events: IoEvent[] | null = null
  readonly #undo: (() => void)[] = []

  /** Wraps a function to record when it is called and when it resolves. */
  timed(call: () => Promise<unknown>): () => Promise<unknown> {
    if (this.#events === null) return call
    return async () => {
      this.#record('call')
      await call()
      this.#record('answer')
    }
  }

  begin(): null {
    this.#events = []
    this.#before(Socket.prototype, 'write', ([bytes]) => this.#record('sent', bytes))
    this.#before(Socket.prototype, 'push', ([bytes]) => this.#record('received', bytes))
    this.#before(fs, 'write', (args) => {
      this.#record('writing', args[1])
      const done = args.pop() as Call
      args.push((...results: unknown[]) => {
        this.#record('written', args[1])
        done(...results)
      })
    })
    // A thread of the log is woken for each call, and answers a write with its size.
    this.#before(Atomics, 'notify', () => this.#record('writing', Number.MAX_SAFE_INTEGER))
    this.#before(Worker.prototype, 'emit', ([, reply]) => this.#record('written', reply))
    syncBuiltinESMExports()
    return null
  }

  end(): readonly IoEvent[] {
    for (const undo of this.#undo.splice(0)) undo()
    syncBuiltinESMExports()
    const noted = this.#events ?? []
    this.#events = null
    return noted
  }

  #record(kind: Kind, data?: unknown): void {
    const atUs = Number(process.hrtime.bigint()) / 1_000
    const bytes = data instanceof Uint8Array ? data.length : typeof data === 'number' ? data : 0
    this.#events?.push({ kind, atUs, bytes })
  }

  #before(target: object, name: string, onCall: (args: unknown[]) => void): void {
    const methods = target as Record<string, Call>
    const original = methods[name] as Call
    methods[name] = function (this: unknown, ...args) {
      onCall(args)
      return original.apply(this, args)
    }
    this.#undo.push(() => void (methods[name] = original))
  }
}

/**
 * Returns the duration of each hop, in µs, for each call of a single caller. A command is recognized by its size. Calls
 * that can't be traced are skipped, for example when a follower is still busy with the previous one.
 */
export function hopsOf(
  leader: readonly IoEvent[],
  followers: readonly (readonly IoEvent[])[],
  commandBytes: number,
): readonly (readonly number[])[] {
  return leader.flatMap(({ kind, atUs: called }) => {
    if (kind !== 'call') return []
    const sent = firstAfter(leader, called, 'sent', commandBytes)
    const ways = followers.map((follower) => {
      const received = firstAfter(follower, sent, 'received', commandBytes)
      const writing = firstAfter(follower, received, 'writing', commandBytes)
      const written = firstAfter(follower, writing, 'written', commandBytes)
      return [received, writing, written, firstAfter(follower, written, 'sent')] as const
    })
    const faster = ways.reduce((best, way) => (way[3] < best[3] ? way : best))
    const answered = firstAfter(leader, called, 'answer')
    const times = [called, sent, ...faster, firstAfter(leader, faster[3], 'received'), answered]
    const hops = times.slice(1).map((time, at) => time - (times[at] as number))
    return hops.every((us) => us >= 0 && Number.isFinite(us)) ? [hops] : []
  })
}

/** Returns the time of the first matching event at or after `afterUs`, or Infinity if there is none. */
function firstAfter(moments: readonly IoEvent[], afterUs: number, kind: Kind, leastBytes = 0): number {
  let low = 0
  let high = moments.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((moments[middle] as IoEvent).atUs < afterUs) low = middle + 1
    else high = middle
  }
  for (let moment = moments[low]; moment !== undefined; moment = moments[++low]) {
    if (moment.kind === kind && moment.bytes >= leastBytes) return moment.atUs
  }
  return Number.POSITIVE_INFINITY
}
