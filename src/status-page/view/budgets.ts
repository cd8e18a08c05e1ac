// The table of the budgets that are in use, fullest first.
import type { ApplicationStatus } from '../../node/reporting/application-status.js'
import type { BudgetReading } from '../../node/reporting/budget-usage.js'
import { bytes, count } from './format.js'
import { html, type Markup } from './markup.js'
import { table, tableRow } from './table.js'

/** The fraction of a budget at which the cluster logs a warning. */
export const NEARLY_FULL = 0.8
/**
 * A budget that limits only the number of items, not their size, is hidden from the table while less than this fraction
 * of it is used.
 */
const NOTABLE = 0.01

export function budgetsTable(application: ApplicationStatus | undefined): Markup | null {
  const used = Object.entries(application?.budgets ?? {}).filter(([, budget]) => isInUse(budget))
  const rows = used
    .sort(([, one], [, other]) => other.ratio - one.ratio)
    .map(([name, budget]) => budgetRow(name, budget))
  return rows.length === 0 ? null : table('budgets', 'Budgets', ['Budget', 'Full', 'Used', 'Evicted', 'Refused'], rows)
}

export function percentOf({ ratio }: BudgetReading): string {
  return ratio > 0 && ratio < 0.01 ? 'under 1%' : `${Math.floor(ratio * 100)}%`
}

function isInUse({ ratio, bytes, evicted, refused }: BudgetReading): boolean {
  return bytes > 0 || ratio >= NOTABLE || evicted + refused > 0
}

function budgetRow(name: string, budget: BudgetReading): Markup {
  const { ratio, maxBytes, items, maxItems, evicted, refused } = budget
  const isNearlyFull = ratio >= NEARLY_FULL
  const percent = isNearlyFull ? html`<b class="stuck">${percentOf(budget)}</b>` : html`${percentOf(budget)}`
  // Hide the bar from screen readers, which get the same figure from the text.
  const bar = html`<progress max="100" value="${Math.min(100, Math.floor(ratio * 100))}" aria-hidden="true"></progress>`
  const size = maxBytes === null ? bytes(budget.bytes) : `${bytes(budget.bytes)} of ${bytes(maxBytes)}`
  const number = maxItems === null ? null : `${count(items)} of ${count(maxItems)}`
  const hasSize = maxBytes !== null || number === null
  const used = html`${hasSize ? size : number}${hasSize && number !== null ? html`<small>${number} items</small>` : null}`
  return tableRow(isNearlyFull ? 'budget full' : 'budget', html`<span class="id">${name}</span>`, [
    ['Full', html`${percent}${ratio < NOTABLE ? null : bar}`],
    ['Used', used],
    ['Evicted', count(evicted)],
    ['Refused', count(refused)],
  ])
}
