// The controls: send a command as a client, and inject faults into a node or the network.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { NodeView } from '../story/moment.js'
import type { PageState } from './page-state.js'

const SLOW_MS = 80

export function Actions({ desk }: { readonly desk: PageState }): VNode {
  const { chosen, player } = desk
  const node = chosen === null ? undefined : player.moment.nodes.get(chosen)
  return (
    <div class="actions">
      <Client desk={desk} />
      {node === undefined ? (
        <p class="note hint">Select a node to kill it, cut it off or slow it down.</p>
      ) : (
        <NodeActions desk={desk} node={node} />
      )}
      <Network desk={desk} />
    </div>
  )
}

function Client({ desk }: { readonly desk: PageState }): VNode {
  const { chosen, player } = desk
  const isDown = chosen !== null && player.moment.nodes.get(chosen)?.isUp !== true
  const [sentCount, setSentCount] = useState(0)
  /** What the user has typed in place of the suggested command. */
  const [typed, setTyped] = useState<string | null>(null)
  const command = typed ?? `z=${sentCount + 1}`
  const send = (event: Event): void => {
    event.preventDefault()
    desk.do({ type: 'propose', command, node: chosen ?? 'leader' })
    setSentCount(sentCount + 1)
    setTyped(null)
  }
  return (
    <form onSubmit={send}>
      <label>
        <span class="unseen">Command</span>
        <input
          value={command}
          required
          maxLength={20}
          size={6}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <button type="submit" disabled={isDown}>
        {isDown ? `Can’t send: ${chosen} is down` : `Send to ${chosen ?? 'the leader'}`}
      </button>
    </form>
  )
}

function NodeActions({ desk, node }: { readonly desk: PageState; readonly node: NodeView }): VNode {
  const { id, isUp, state } = node
  const others = [...desk.player.moment.nodes.keys()].filter((other) => other !== id)
  if (!isUp) {
    return (
      <div role="group" aria-label={id}>
        <button type="button" onClick={() => desk.do({ type: 'restart', node: id })}>
          Restart {id}
        </button>
      </div>
    )
  }
  return (
    <div role="group" aria-label={id}>
      <button type="button" onClick={() => desk.do({ type: 'kill', node: id })}>
        Kill {id}
      </button>
      <button type="button" onClick={() => desk.do({ type: 'partition', groups: [[id], others] })}>
        Cut {id} off
      </button>
      <button type="button" onClick={() => desk.do({ type: 'slow', node: id, latencyMs: SLOW_MS })}>
        Slow {id} down
      </button>
      {state?.role === 'leader' ? null : (
        <button type="button" onClick={() => desk.do({ type: 'timeout', node: id })}>
          Time {id} out
        </button>
      )}
      <button type="button" onClick={() => desk.do({ type: 'snapshot', node: id })}>
        Take a snapshot
      </button>
    </div>
  )
}

interface NetworkProps {
  readonly desk: PageState
  readonly ids: readonly string[]
}

function Network({ desk }: { readonly desk: PageState }): VNode {
  const ids = [...desk.player.moment.nodes.keys()]
  return (
    <details>
      <summary>Network</summary>
      {/* The key resets the choices when the cluster changes its size, because a chosen node may be gone. */}
      <div class="network" key={ids.length}>
        <button type="button" onClick={() => desk.do({ type: 'heal' })}>
          Heal everything
        </button>
        <Partition desk={desk} ids={ids} />
        <Link desk={desk} ids={ids} />
      </div>
    </details>
  )
}

function Partition({ desk, ids }: NetworkProps): VNode {
  const [side, setSide] = useState<ReadonlySet<string>>(new Set(ids.slice(0, Math.floor(ids.length / 2))))
  const groups = [ids.filter((id) => side.has(id)), ids.filter((id) => !side.has(id))]
  return (
    <fieldset>
      <legend>One side of a partition</legend>
      {ids.map((id) => (
        <label key={id}>
          <input
            type="checkbox"
            checked={side.has(id)}
            onChange={() => setSide(side.symmetricDifference(new Set([id])))}
          />
          {id}
        </label>
      ))}
      <button
        type="button"
        disabled={groups.some((group) => group.length === 0)}
        onClick={() => desk.do({ type: 'partition', groups, replacesCuts: true })}
      >
        Split
      </button>
    </fieldset>
  )
}

function Link({ desk, ids }: NetworkProps): VNode {
  const [link, setLink] = useState<readonly [string, string]>([ids[0] ?? '', ids[1] ?? ''])
  const [one, other] = link
  return (
    <fieldset>
      <legend>One link</legend>
      <Pick label="From" value={one} ids={ids} onPick={(id) => setLink([id, other])} />
      <Pick label="to" value={other} ids={ids} onPick={(id) => setLink([one, id])} />
      <button type="button" disabled={one === other} onClick={() => desk.do({ type: 'cut', from: one, to: other })}>
        Cut
      </button>
      <button
        type="button"
        disabled={one === other}
        onClick={() => desk.do({ type: 'slowLink', nodes: link, latencyMs: SLOW_MS })}
      >
        Slow down
      </button>
    </fieldset>
  )
}

interface PickProps {
  readonly label: string
  readonly value: string
  readonly ids: readonly string[]
  readonly onPick: (id: string) => void
}

function Pick({ label, value, ids, onPick }: PickProps): VNode {
  return (
    <label>
      {label}{' '}
      <select value={value} onChange={(event) => onPick(event.currentTarget.value)}>
        {ids.map((id) => (
          <option key={id}>{id}</option>
        ))}
      </select>
    </label>
  )
}
