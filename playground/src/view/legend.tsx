// The legend for the shapes in the cluster diagram.
import type { VNode } from 'preact'
import { EntryShape, Dot, Sign } from './packet.js'

export function Legend(): VNode {
  return (
    <ul class="legend" aria-label="Shapes">
      <Item shape={<Sign look="vote" text="?" />}>Will you vote for me?</Item>
      <Item shape={<Sign look="vote yes" text="✓" />}>Yes</Item>
      <Item shape={<Sign look="vote no" text="✕" />}>No</Item>
      <Item shape={<EntryShape look="t1" />}>Log entries</Item>
      <Item shape={<Dot look="got" />}>I have them</Item>
      <Item shape={<Dot look="quiet" />}>Heartbeat</Item>
      <Item shape={<circle class="patience" r="7" stroke-dasharray="33 44" transform="rotate(-90)" />}>
        Election timeout
      </Item>
    </ul>
  )
}

function Item({ shape, children }: { readonly shape: VNode; readonly children: string }): VNode {
  return (
    <li>
      <svg viewBox="-11 -11 22 22" aria-hidden="true">
        {shape}
      </svg>
      {children}
    </li>
  )
}
