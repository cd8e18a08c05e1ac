// The state of one peer: its two lanes, and whether it has been reported to the node as up. Losing any connection marks
// the peer as down, because messages in flight on it may be lost. It is up again when a connection is established or
// delivers a message. A killed process, which closes all its connections, is therefore reported only once.
import type { Destination } from '../../interfaces/transport.js'
import type { Connection, LaneName } from './connection.js'
import { Lane, type LaneContext } from './lane.js'
import type { Frame } from './message-frames.js'
import { MAX_CONTROL_QUEUED_BYTES, PLANNED_ABSENCE_MS } from './limits.js'
import { PeerAddresses } from './peer-addresses.js'
import type { TcpPlatform } from './platform.js'

interface PeerContext {
  readonly platform: TcpPlatform
  readonly maxQueuedBytes: number
  readonly dial: (lane: LaneName, address: string) => Connection | null
  readonly onDropped: LaneContext['onDropped']
}

const NONE: readonly string[] = []

export class Peer {
  readonly #lanes: Readonly<Record<LaneName, Lane>>
  readonly #addresses: PeerAddresses
  #isUp = false
  /** When the peer announced a graceful stop, in ms; -Infinity if it didn't, or has come up since. */
  #stopNoticeAtMs = Number.NEGATIVE_INFINITY

  constructor({ platform, maxQueuedBytes, dial, onDropped }: PeerContext) {
    const peerAddresses = new PeerAddresses(platform)
    const lane = (name: LaneName, limit: number): Lane =>
      new Lane({
        name,
        platform,
        peerAddresses,
        maxQueuedBytes: limit,
        onDropped,
        other: () => this.#other(name),
        dial: (address) => dial(name, address),
      })
    this.#addresses = peerAddresses
    this.#lanes = { control: lane('control', MAX_CONTROL_QUEUED_BYTES), bulk: lane('bulk', maxQueuedBytes) }
  }

  /**
   * Whether a connection to this peer is needed: the control or bulk lane had frames to send and still has no
   * connection of its own.
   */
  get isWanted(): boolean {
    return this.#lanes.control.isWanted || this.#lanes.bulk.isWanted
  }

  /** Records that the peer has announced a graceful stop. */
  onStopNotice(nowMs: number): void {
    this.#stopNoticeAtMs = nowMs
  }

  /** Whether the peer announced a graceful stop so recently that it may just be restarting. */
  isAbsencePlanned(nowMs: number): boolean {
    return nowMs - this.#stopNoticeAtMs < PLANNED_ABSENCE_MS
  }

  /** Sends a frame on a lane. Returns false if the peer has neither an address nor a connection to respond on. */
  send(name: LaneName, frame: Frame, { address, otherAddresses = NONE }: Destination): boolean {
    const lane = this.#lanes[name]
    if (address !== undefined) {
      this.#setAddresses(address, otherAddresses)
      lane.send(frame)
      return true
    }
    // Fall back to the other lane's connection. For example, an AppendEntries response belongs on the control lane, but
    // the leader may have opened only a bulk connection.
    const connection = lane.replyConnection ?? this.#other(name).replyConnection
    if (connection === null) return false
    lane.sendOn(connection, frame)
    return true
  }

  connect(address: string, otherAddresses: readonly string[] = NONE): void {
    this.#setAddresses(address, otherAddresses)
    this.#lanes.control.connect()
  }

  /** Adds a discovered address: this node dialled `address` to reach another node, and this peer responded instead. */
  foundAt(address: string): void {
    this.#addresses.found(address)
    this.#eachLane((lane) => lane.onAddressesChanged())
  }

  /** Adopts a new connection. Returns whether it brought the peer up, and the connections that it replaces. */
  established(
    lane: LaneName,
    connection: Connection,
  ): { readonly isNew: boolean; readonly replaced: readonly Connection[] } {
    const replaced = this.#lanes[lane].established(connection)
    this.pump()
    return { isNew: this.#comeUp(), replaced }
  }

  /**
   * Records that a message arrived on `connection`, and marks the peer as up. Returns whether the peer had been marked
   * as down, which happens when another of its connections is lost.
   */
  heardOn(lane: LaneName, connection: Connection): boolean {
    this.#lanes[lane].heardOn(connection)
    return this.#comeUp()
  }

  /**
   * Handles a closed connection, and returns whether the peer's status changed from up to down. If `hasFallbackMode` is
   * true, the same address is redialled immediately in another security mode.
   */
  ended(lane: LaneName, connection: Connection, hasFallbackMode: boolean): boolean {
    // The peer's probe, or its cancelled dial, doesn't show that it is unreachable. The queued frames must stay.
    if (connection.dialled === null && !connection.wasEstablished) return false
    this.#lanes[lane].ended(connection, hasFallbackMode)
    // A failed attempt doesn't affect the established connections.
    if (!connection.wasEstablished) return false
    this.pump()
    const wasUp = this.#isUp
    this.#isUp = false
    return wasUp
  }

  /** Sends as many queued frames as currently allowed, on both lanes. */
  pump(): void {
    this.#eachLane((lane) => lane.pump())
  }

  isEvictable(nowMs: number): boolean {
    if (this.isAbsencePlanned(nowMs)) return false
    const { control, bulk } = this.#lanes
    return control.isEvictable(nowMs) && bulk.isEvictable(nowMs) && this.#addresses.isEvictable(nowMs)
  }

  clear(): void {
    this.#eachLane((lane) => lane.clear())
  }

  #setAddresses(address: string, otherAddresses: readonly string[]): void {
    if (this.#addresses.name(address, otherAddresses)) this.#eachLane((lane) => lane.onAddressesChanged())
  }

  /** Marks the peer as up, and returns whether it was down. */
  #comeUp(): boolean {
    if (this.#isUp) return false
    this.#isUp = true
    this.#stopNoticeAtMs = Number.NEGATIVE_INFINITY
    return true
  }

  #eachLane(act: (lane: Lane) => void): void {
    act(this.#lanes.control)
    act(this.#lanes.bulk)
  }

  #other(name: LaneName): Lane {
    return name === 'control' ? this.#lanes.bulk : this.#lanes.control
  }
}
