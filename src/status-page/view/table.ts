// A table of the page. On a phone each row is a card, so each cell carries its title.
import { html, type Markup } from './markup.js'

export type Cell = readonly [title: string, content: string | Markup]

export function table(id: string, title: string, columns: readonly string[], rows: readonly Markup[]): Markup {
  // The roles are said, because a table that is shown as cards would lose them.
  return html`<section aria-labelledby="${id}"><h2 id="${id}">${title}</h2>
<table role="table" aria-labelledby="${id}"><thead role="rowgroup"><tr role="row">${columns.map(
    (column) => html`<th role="columnheader" scope="col">${column}</th>`,
  )}</tr></thead>
<tbody role="rowgroup">${rows}</tbody></table></section>`
}

/** @param kind - its class */
export function tableRow(kind: string, heading: Markup, cells: readonly Cell[]): Markup {
  return html`<tr role="row" class="${kind}"><th role="rowheader" scope="row">${heading}</th>${cells.map(
    ([title, content]) =>
      html`<td role="cell"><span class="title" aria-hidden="true">${title}</span><span>${content}</span></td>`,
  )}</tr>
`
}
