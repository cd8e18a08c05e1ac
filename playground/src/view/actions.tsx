// The controls: send a command as a client, and inject faults into a node or the network.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { NodeView } from '../story/moment.js'
import type { PageState } from './page-state.js'

const SLOW_MS = 80
const USUAL_MS = 12
let commands = 0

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
  const [command, setCommand] = useState(`z=${commands + 1}`)
  const send = (event: Event): void => {
    event.preventDefault()
    commands += 1
    desk.do({ type: 'propose', command: command.slice(0, 20) || 'x', node: chosen ?? 'leader' })
    setCommand(`z=${commands + 1}`)
  }
  return (
    <form onSubmit={send}>
      <label>
        <span class="unseen">Command</span>
        <input value={command} maxLength={20} size={6} onInput={(event) => setCommand(event.currentTarget.value)} />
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

function Network({ desk }: { readonly desk: PageState }): VNode {
  const ids = [...desk.player.moment.nodes.keys()]
  const [side, setSide] = useState<ReadonlySet<string>>(new Set(ids.slice(0, Math.floor(ids.length / 2))))
  const [link, setLink] = useState<readonly [string, string]>([ids[0] ?? '', ids[1] ?? ''])
  const turn = (id: string): void =>
    setSide(new Set(side.has(id) ? [...side].filter((other) => other !== id) : [...side, id]))
  const split = (): void =>
    desk.do({ type: 'partition', groups: [ids.filter((id) => side.has(id)), ids.filter((id) => !side.has(id))] })
  const [one, other] = link
  const heal = (): void => {
    desk.do({ type: 'heal' })
    for (const id of ids) desk.do({ type: 'slow', node: id, latencyMs: USUAL_MS })
  }
  return (
    <details>
      <summary>Network</summary>
      <div class="network">
        <button type="button" onClick={heal}>
          Heal everything
        </button>
        <fieldset>
          <legend>One side of a partition</legend>
          {ids.map((id) => (
            <label key={id}>
              <input type="checkbox" checked={side.has(id)} onChange={() => turn(id)} />
              {id}
            </label>
          ))}
          <button type="button" onClick={split}>
            Split
          </button>
        </fieldset>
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
      </div>
    </details>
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
