// What is known of one peer: its two lanes, and whether the node was told that it is up. The loss of one connection
// makes the peer lost, because what was under way on it may be gone. It is up again when a connection comes up or
// brings something. So a killed process, which ends all of its connections, is reported once.
import type { Destination } from '../../interfaces/transport.js'
import type { Connection, LaneName } from './connection.js'
import { Lane, type LaneContext } from './lane.js'
import { MAX_CONTROL_QUEUED_BYTES } from './limits.js'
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
  readonly #places: PeerAddresses
  #isUp = false

  constructor({ platform, maxQueuedBytes, dial, onDropped }: PeerContext) {
    const places = new PeerAddresses(platform)
    const lane = (name: LaneName, limit: number): Lane =>
      new Lane({
        ...{ name, platform, places, maxQueuedBytes: limit, onDropped },
        other: () => this.#other(name),
        dial: (address) => dial(name, address),
      })
    this.#places = places
    this.#lanes = { control: lane('control', MAX_CONTROL_QUEUED_BYTES), bulk: lane('bulk', maxQueuedBytes) }
  }

  /** Something was to be sent to it for which there was no connection. */
  get isWanted(): boolean {
    return this.#lanes.control.isWanted || this.#lanes.bulk.isWanted
  }

  /** False when there is no address and no connection on which the peer spoke. */
  send(name: LaneName, frame: Uint8Array, { address, otherAddresses = NONE }: Destination): boolean {
    const lane = this.#lanes[name]
    if (address !== undefined) {
      this.#name(address, otherAddresses)
      lane.send(frame)
      return true
    }
    // The answer to entries is a control message, and a peer that sent entries may have opened only the bulk lane.
    const connection = lane.wayBack ?? this.#other(name).wayBack
    if (connection === null) return false
    lane.sendOn(connection, frame)
    return true
  }

  connect(address: string, otherAddresses: readonly string[] = NONE): void {
    this.#name(address, otherAddresses)
    this.#lanes.control.connect()
  }

  /** It answered at `address` when another node was dialled there. */
  foundAt(address: string): void {
    this.#places.found(address)
    this.#eachLane((lane) => lane.onNewPlaces())
  }

  /** Returns whether this brought the peer up, and the connections that it replaces. */
  established(
    lane: LaneName,
    connection: Connection,
  ): { readonly isNew: boolean; readonly replaced: readonly Connection[] } {
    const replaced = this.#lanes[lane].established(connection)
    this.pump()
    return { isNew: this.#comeUp(), replaced }
  }

  /** Returns whether this brought the peer up: another connection was lost, but this one lives. */
  heardOn(lane: LaneName, connection: Connection): boolean {
    this.#lanes[lane].heardOn(connection)
    return this.#comeUp()
  }

  /** Returns whether this took the peer down. `hasOtherWay`: the same place is worth another dial at once. */
  ended(lane: LaneName, connection: Connection, hasOtherWay: boolean): boolean {
    this.#lanes[lane].ended(connection, hasOtherWay)
    // A failed attempt says nothing about the connections that live.
    if (!connection.wasEstablished) return false
    this.pump()
    const wasUp = this.#isUp
    this.#isUp = false
    return wasUp
  }

  /** Sends what waits and may leave now. */
  pump(): void {
    this.#eachLane((lane) => lane.pump())
  }

  isForgettable(nowMs: number): boolean {
    const { control, bulk } = this.#lanes
    return control.isForgettable(nowMs) && bulk.isForgettable(nowMs) && this.#places.isForgettable(nowMs)
  }

  clear(): void {
    this.#eachLane((lane) => lane.clear())
  }

  #name(address: string, otherAddresses: readonly string[]): void {
    if (this.#places.name(address, otherAddresses)) this.#eachLane((lane) => lane.onNewPlaces())
  }

  /** Returns whether it was down. */
  #comeUp(): boolean {
    const wasUp = this.#isUp
    this.#isUp = true
    return !wasUp
  }

  #eachLane(act: (lane: Lane) => void): void {
    act(this.#lanes.control)
    act(this.#lanes.bulk)
  }

  #other(name: LaneName): Lane {
    return name === 'control' ? this.#lanes.bulk : this.#lanes.control
  }
}
