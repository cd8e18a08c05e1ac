// A table of the page. On a phone each row is a card, so each cell carries its title.
import { count } from './format.js'
import { html, type Markup } from './markup.js'

export type Cell = readonly [title: string, content: string | Markup, columns?: number]

export function table(id: string, title: string, columns: readonly string[], rows: readonly Markup[]): Markup {
  // Set the ARIA roles explicitly, because a table loses its implicit roles when CSS displays it as cards.
  return html`<section aria-labelledby="${id}"><h2 id="${id}">${title}</h2>
<table role="table" aria-labelledby="${id}"><thead role="rowgroup"><tr role="row">${columns.map(
    (column) => html`<th role="columnheader" scope="col">${column}</th>`,
  )}</tr></thead>
<tbody role="rowgroup">${rows}</tbody></table></section>`
}

/** Returns a final row that says how many items the table omits; no row if it omits none. */
export function moreRow(more: number, [one, many]: readonly [string, string], columns: number): readonly Markup[] {
  return more <= 0
    ? []
    : [tableRow('more', html`…`, [['', `and ${count(more)} more ${more === 1 ? one : many}`, columns]])]
}

/** @param kind - the CSS class of the row */
export function tableRow(kind: string, heading: Markup, cells: readonly Cell[]): Markup {
  return html`<tr role="row" class="${kind}"><th role="rowheader" scope="row">${heading}</th>${cells.map(
    ([title, content, columns]) =>
      html`<td role="cell"${columns === undefined ? null : html` colspan="${columns}"`}><span class="title" aria-hidden="true">${title}</span><span>${content}</span></td>`,
  )}</tr>
`
}
