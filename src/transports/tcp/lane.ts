// One lane to one peer: at most one connection that we dialled and one that the peer dialled, of which one is in use.
// While there is none the connection of the other lane carries this one too, and without that frames wait for a dial, up
// to a limit. Beyond it the newest are dropped, because Raft sends again what matters (H93). A connection in use stays in
// use until it ends, so that nothing overtakes on a lane.
import type { Connection, LaneName } from './connection.js'
import { BulkFallback } from './bulk-fallback.js'
import { Dialler } from './dialler.js'
import { FORGET_AFTER_MS, MAX_SHARED_BULK_BYTES, NEXT_PLACE_MS, ONE_PACKET_BYTES, TWIN_MS } from './limits.js'
import type { PeerAddresses } from './peer-addresses.js'
import type { TcpPlatform } from './platform.js'

export interface LaneContext {
  readonly name: LaneName
  readonly platform: Pick<TcpPlatform, 'now' | 'after' | 'rules'>
  readonly places: PeerAddresses
  /** Maximum bytes of waiting frames. */
  readonly maxQueuedBytes: number
  readonly other: () => Lane
  /** Begins to dial; null when `address` can't be dialled. */
  readonly dial: (address: string) => Connection | null
  readonly onDropped: (frameCount: number) => void
}

export class Lane {
  readonly #context: LaneContext
  readonly #dialler: Dialler
  readonly #detour: BulkFallback
  #dialled: Connection | null = null
  #accepted: Connection | null = null
  #active: Connection | null = null
  /** The connection on which the peer last spoke. */
  #heard: Connection | null = null
  /** The connection of the other lane that the last frame left on, because there was none of this lane. */
  #lent: Connection | null = null
  #queue: Uint8Array[] = []
  #queuedBytes = 0
  #lastUsedMs = 0
  /** Something left on a connection of its own, at a time that nobody needs to know while that is there. */
  #isInUse = false
  /** Those for which the connections were judged last. */
  #placesVersion = 0
  /** Since when the lane has had something to send and no connection of its own; null when it has one. */
  #wantingSinceMs: number | null = null
  /** A connection of its own has ended, maybe because large packets get lost. */
  #hasLostOne = false

  constructor(context: LaneContext) {
    this.#context = context
    const { platform, places, dial } = context
    this.#dialler = new Dialler({ platform, places, dial, isWanted: () => this.#isWaiting })
    this.#detour = new BulkFallback(
      () => platform.now(),
      () => this.pump(),
    )
  }

  /** The connection for an answer when there is no address. */
  get wayBack(): Connection | null {
    return this.#heard ?? this.#active
  }

  /** It has had something to send, and no connection of its own since. */
  get isWanted(): boolean {
    return this.#wantingSinceMs !== null || this.#isWaiting
  }

  /** Dials the likeliest place, unless there is a connection. */
  connect(): void {
    this.#lastUsedMs = this.#context.platform.now()
    if (this.#active === null) this.#dialler.seek()
  }

  /** Whether nothing is open or waiting, and the lane was last used long ago. */
  isForgettable(nowMs: number): boolean {
    const isIdle = this.#dialled === null && this.#accepted === null && this.#dialler.isIdle
    return isIdle && nowMs - this.#lastUsedMs > FORGET_AFTER_MS
  }

  /** Whether frames of this lane leave on that connection of the other one. */
  borrows(connection: Connection): boolean {
    return this.#active === null && this.#lent === connection
  }

  /** Sends, or queues while the lane has no way to the peer. Dials if it has no connection of its own. */
  send(frame: Uint8Array): void {
    if (this.#context.places.version !== this.#placesVersion) this.#leaveWrongPlace()
    const own = this.#active
    if (own !== null && this.#mayPass(own)) {
      this.#isInUse = true
      this.#lent = null
      if (own.queuedBytes + frame.byteLength > this.#context.maxQueuedBytes) this.#context.onDropped(1)
      else own.send(frame)
      return
    }
    this.#lastUsedMs = this.#context.platform.now()
    if (this.#active === null) {
      this.#wantingSinceMs ??= this.#lastUsedMs
      this.#dialler.seek()
    }
    if (!this.#isWaiting && this.#leave(frame)) return
    const isFull = this.#queuedBytes + frame.byteLength > this.#context.maxQueuedBytes
    // No place can be dialled at all: there is nothing to wait for.
    if (isFull || (this.#dialler.isIdle && !this.#hasWay)) return this.#context.onDropped(1)
    this.#queue.push(frame)
    this.#queuedBytes += frame.byteLength
  }

  /** The usual case: nothing waits or takes another way, and nobody else uses the connection. */
  #mayPass(own: Connection): boolean {
    const isAlone = own.lane === this.#context.name && !this.#context.other().borrows(own)
    return isAlone && !this.#isWaiting && this.#detour.isOver
  }

  /** Sends on `connection`, or drops the frame when too much waits there. */
  sendOn(connection: Connection, frame: Uint8Array): void {
    const { name, maxQueuedBytes, other } = this.#context
    // What the other lane has waiting on the same connection is within that lane's limit, not within ours.
    const isShared = connection.lane !== name || other().borrows(connection)
    const limit = maxQueuedBytes + (isShared ? other().#context.maxQueuedBytes : 0)
    if (connection.queuedBytes + frame.byteLength > limit) this.#context.onDropped(1)
    else connection.send(frame)
  }

  /** Takes a new connection of either side. Returns the connections that it replaces, which the caller must end. */
  established(connection: Connection): readonly Connection[] {
    const replaced = connection.dialled === null ? this.#accept(connection) : []
    if (connection.dialled !== null) this.#dialled = connection
    this.#heard = connection
    this.#wantingSinceMs = null
    if (this.#active === null || replaced.includes(this.#active)) this.#active = connection
    this.#dialler.established(connection)
    return replaced
  }

  heardOn(connection: Connection): void {
    this.#heard = connection
  }

  /**
   * Forgets a connection that has ended, or an attempt that has failed. The frames that waited for the last attempt are
   * too old to be sent. `hasOtherWay`: the same place is worth another dial at once.
   */
  ended(connection: Connection, hasOtherWay: boolean): void {
    if (this.#isInUse) this.#lastUsedMs = this.#context.platform.now()
    this.#isInUse = false
    this.#hasLostOne ||= connection.wasEstablished
    if (this.#heard === connection) this.#heard = null
    if (this.#accepted === connection) this.#accepted = null
    if (this.#dialled === connection) this.#dialled = null
    if (this.#active === connection) this.#active = this.#accepted ?? this.#dialled
    this.#dialler.ended(connection, hasOtherWay)
    if (!this.#isWaiting || this.#hasWay) return
    this.#dialler.seek()
    if (!this.#dialler.isBusy) this.#dropQueue()
  }

  /** Sends what waits as far as it may leave now. Called when a connection has come or gone, and now and then. */
  pump(): void {
    let count = 0
    for (const frame of this.#queue) {
      if (!this.#leave(frame)) break
      this.#queuedBytes -= frame.byteLength
      count += 1
    }
    if (count > 0) this.#queue.splice(0, count)
    if (this.#isWaiting && this.#active === null) this.#dialler.seek()
  }

  /** The places of the peer have changed: none of them waits for the others. */
  onNewPlaces(): void {
    this.#dialler.stopWaiting()
  }

  /** Drops what waits. The owner of the connections ends them. */
  clear(): void {
    this.#dialler.stopWaiting()
    this.#queue = []
    this.#queuedBytes = 0
  }

  get #isWaiting(): boolean {
    return this.#queue.length > 0
  }

  /** Whether a connection of either lane leads to the peer. */
  get #hasWay(): boolean {
    return this.#active !== null || this.#borrowed !== null
  }

  /** The connection of the other lane, for the time without one of our own. */
  get #borrowed(): Connection | null {
    return this.#context.platform.rules.mayBorrow() ? this.#context.other().wayBack : null
  }

  /** The newer connection is the live one: the peer dials only when its own end of the others is gone (H95). */
  #accept(connection: Connection): readonly Connection[] {
    const replaced: Connection[] = []
    if (this.#accepted !== null) replaced.push(this.#accepted)
    // Unless both have dialled at once.
    if (this.#dialled !== null && this.#dialled.livedMs > TWIN_MS) {
      replaced.push(this.#dialled)
      this.#dialled = null
    }
    this.#accepted = connection
    this.#context.places.reset()
    return replaced
  }

  /** A member has moved: what goes to its old address is lost anyway. */
  #leaveWrongPlace(): void {
    const { places } = this.#context
    this.#placesVersion = places.version
    this.#dialler.endAttempts((address) => !places.has(address))
    const at = this.#dialled?.dialled?.address
    if (at === undefined || places.has(at)) return
    this.#dialled?.close({ status: 'closed', counter: null, reason: `the peer is at ${places.all[0]} now` })
  }

  /** Sends the frame if there is a way on which it may leave now. */
  #leave(frame: Uint8Array): boolean {
    const way = this.#active ?? this.#borrowed
    if (way === null || (this.#active === null && this.#isWorthWaiting(frame))) return false
    this.#lent = way === this.#active ? null : way
    if (this.#context.name === 'bulk') {
      const isShared = this.#lent !== null || this.#context.other().borrows(way)
      if (!this.#detour.admits(way, frame.byteLength, isShared)) return false
      this.sendOn(way, frame)
      if (isShared) this.#detour.sent(way, frame.byteLength)
    } else {
      this.sendOn(way, frame)
    }
    return true
  }

  /**
   * A long message would hold up the other lane, and an attempt that has just begun mostly succeeds in a moment. What wedged this lane's
   * connection would wedge the one for heartbeats, too (H132).
   */
  #isWorthWaiting({ byteLength }: Uint8Array): boolean {
    if (byteLength <= (this.#hasLostOne ? ONE_PACKET_BYTES : MAX_SHARED_BULK_BYTES) || this.#wantingSinceMs === null)
      return false
    return this.#context.platform.now() - this.#wantingSinceMs < NEXT_PLACE_MS
  }

  #dropQueue(): void {
    this.#context.onDropped(this.#queue.length)
    this.#queue = []
    this.#queuedBytes = 0
  }
}
