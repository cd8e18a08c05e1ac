// Draws a message in flight. Its shape conveys its type, so colour is never the only cue.
import type { Message } from 'helios-raft/core'
import type { VNode } from 'preact'
import type { Flight } from '../world/network.js'
import { type Position, RADIUS } from './positions.js'

/** Space between the two directions of a link. */
const LANE_OFFSET = 6

interface PacketProps {
  readonly flight: Flight
  readonly atMs: number
  readonly isReceiverDown: boolean
  readonly places: ReadonlyMap<string, Position>
}

export function Packet({ flight, atMs, isReceiverDown, places }: PacketProps): VNode | null {
  const from = places.get(flight.from)
  const to = places.get(flight.to)
  if (from === undefined || to === undefined) return null
  const way = (atMs - flight.sentAt) / (flight.endsAt - flight.sentAt || 1)
  // A lost message fades out halfway, because the point of loss is unknown.
  const share = flight.isLost ? way / 2 : way
  const dx = to.x - from.x
  const dy = to.y - from.y
  const length = Math.hypot(dx, dy)
  const along = RADIUS + share * (length - 2 * RADIUS)
  const x = from.x + (dx * along - dy * LANE_OFFSET) / length
  const y = from.y + (dy * along + dx * LANE_OFFSET) / length
  const opacity = flight.isLost || isReceiverDown ? 1 - way : 1
  return (
    <g transform={`translate(${x} ${y})`} opacity={opacity}>
      {shapeOf(flight.message)}
    </g>
  )
}

function shapeOf(message: Message): VNode {
  switch (message.type) {
    case 'preVote':
    case 'requestVote':
      return <Sign look="vote" text="?" />
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return message.voteGranted ? <Sign look="vote yes" text="✓" /> : <Sign look="vote no" text="✕" />
    case 'appendEntries': {
      const [entry] = message.entries
      return entry === undefined ? <Dot look="quiet" /> : <EntryShape look={termClass(entry.term)} />
    }
    case 'installSnapshot':
      return <EntryShape look="snapshot" size={22} />
    case 'proposeRequest':
      return <EntryShape look="" />
    case 'appendEntriesResponse':
      return <Dot look={message.outcome === 'success' ? 'got' : 'quiet'} />
    default:
      return <Dot look="quiet" />
  }
}

export function Sign({ look, text }: { readonly look: string; readonly text: string }): VNode {
  return (
    <g class={look}>
      <circle r="9" />
      <text y="4">{text}</text>
    </g>
  )
}

export function EntryShape({ look, size = 16 }: { readonly look: string; readonly size?: number }): VNode {
  return <rect class={`entry ${look}`} x={-size / 2} y={-size / 2} width={size} height={size} rx="3" />
}

/** A small dot for routine messages, such as heartbeats and acknowledgements. */
export function Dot({ look }: { readonly look: 'got' | 'quiet' }): VNode {
  return <circle class={look} r={look === 'got' ? 5 : 4} />
}

/** Terms cycle through eight colours. */
export const termClass = (term: number): string => `t${term % 8}`
