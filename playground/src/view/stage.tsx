// The nodes in a ring, and the messages between them.
import type { VNode } from 'preact'
import { flightsAt } from '../play/run.js'
import type { Cuts, NodeView } from '../story/moment.js'
import type { PageState } from './page-state.js'
import { Packet } from './packet.js'
import { HEIGHT, labelOffsetOf, positionsOf, type Position, RADIUS, WIDTH } from './positions.js'

const RING = RADIUS + 8
/** With less than this share of its election timeout left, a node's ring changes colour. */
const SHORT = 0.25
const CIRCUMFERENCE = 2 * Math.PI * RING

export function Stage({ desk }: { readonly desk: PageState }): VNode {
  const { player, chosen, opened } = desk
  const { moment, atMs } = player
  const nodes = [...moment.nodes.values()]
  const places = positionsOf(nodes.map(({ id }) => id))
  return (
    <svg class="stage" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="group" aria-label="Nodes">
      <Links cuts={moment.cuts} places={places} />
      <g class="packets" aria-hidden="true">
        {flightsAt(player.run, atMs).map((flight) => (
          <Packet
            flight={flight}
            atMs={atMs}
            isReceiverDown={moment.nodes.get(flight.to)?.isUp !== true}
            places={places}
            key={`${flight.from} ${flight.to} ${flight.sentAt}`}
          />
        ))}
      </g>
      {nodes.map((node) => (
        <Node
          node={node}
          place={places.get(node.id) as Position}
          atMs={atMs}
          isChosen={opened === null && chosen === node.id}
          onChoose={opened === null ? () => desk.choose(chosen === node.id ? null : node.id) : null}
          key={node.id}
        />
      ))}
    </svg>
  )
}

function Links({ cuts, places }: { readonly cuts: Cuts; readonly places: ReadonlyMap<string, Position> }): VNode {
  const ids = [...places.keys()]
  const pairs = ids.flatMap((one, at) => ids.slice(at + 1).map((other) => [one, other] as const))
  return (
    <g class="links" aria-hidden="true">
      {pairs.map(([one, other]) => {
        const from = places.get(one) as Position
        const to = places.get(other) as Position
        const isCut = cuts.has(`${one} ${other}`) || cuts.has(`${other} ${one}`)
        return <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} class={isCut ? 'cut' : ''} key={`${one} ${other}`} />
      })}
    </g>
  )
}

interface NodeProps {
  readonly node: NodeView
  readonly place: Position
  readonly atMs: number
  readonly isChosen: boolean
  /** Null in a recorded run, which is read-only. */
  readonly onChoose: (() => void) | null
}

function Node({ node, place, atMs, isChosen, onChoose }: NodeProps): VNode {
  const { id, state } = node
  const { word, look } = roleOf(node)
  const term = state === null ? '' : `, term ${state.currentTerm}`
  const asButton =
    onChoose === null
      ? { role: 'img' as const }
      : {
          role: 'button' as const,
          tabindex: 0,
          'aria-pressed': isChosen,
          onClick: onChoose,
          onKeyDown: pressed(onChoose),
        }
  return (
    <g
      class={`node ${look}${isChosen ? ' chosen' : ''}`}
      transform={`translate(${place.x} ${place.y})`}
      aria-label={`${id}: ${word}${term}`}
      {...asButton}
    >
      <circle class="halo" r={RING + 7} />
      <circle class="body" r={RADIUS} />
      <ElectionTimer node={node} atMs={atMs} />
      <text class="name" y={state === null ? 6 : -2}>
        {id}
      </text>
      {state === null ? null : (
        <text class="term" y="15">
          term {state.currentTerm}
        </text>
      )}
      <text class="role" {...labelOffsetOf(place)}>
        {word}
      </text>
    </g>
  )
}

/** Returns a key handler that activates a button on Enter or Space. */
const pressed =
  (press: () => void) =>
  (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return
    event.preventDefault()
    press()
  }

/** The ring that shows how much of the election timeout is left. */
function ElectionTimer({
  node: { patience, state },
  atMs,
}: {
  readonly node: NodeView
  readonly atMs: number
}): VNode | null {
  if (patience === null || state === null) return null
  const left = Math.min(1, Math.max(0, (patience.until - atMs) / (patience.until - patience.from)))
  return (
    <circle
      class={left < SHORT ? 'patience short' : 'patience'}
      r={RING}
      stroke-dasharray={`${left * CIRCUMFERENCE} ${CIRCUMFERENCE}`}
      transform="rotate(-90)"
    />
  )
}

function roleOf({ id, isUp, state }: NodeView): { readonly word: string; readonly look: string } {
  if (!isUp) return { word: 'down', look: 'down' }
  if (state === null) return { word: 'starting', look: 'follower' }
  const { role, grants, voters, leaderId, votedFor } = state
  const needed = Math.floor(voters.length / 2) + 1
  if (role === 'leader') return { word: 'leader', look: 'leader' }
  if (role === 'candidate') return { word: `${grants.length} of ${needed} votes`, look: 'candidate' }
  if (role === 'preCandidate') return { word: 'pre-vote', look: 'candidate' }
  if (leaderId !== null) return { word: `follows ${leaderId}`, look: 'follower' }
  return { word: votedFor === null || votedFor === id ? 'waiting' : `voted for ${votedFor}`, look: 'follower' }
}
