// The logs, one row for each node, aligned by index so that differences stand out.
import type { VNode } from 'preact'
import type { EntryView, Moment, NodeView } from '../story/moment.js'
import { termClass } from './packet.js'

/** How many of the latest entries are shown. */
const MAX_COLUMNS = 40
const graphemes = new Intl.Segmenter()

export function Logs({ moment, hasBug }: { readonly moment: Moment; readonly hasBug: boolean }): VNode {
  const nodes = [...moment.nodes.values()]
  const last = Math.max(0, ...nodes.map(({ baseIndex, log }) => baseIndex + log.length))
  const first = Math.max(1, last - MAX_COLUMNS + 1, 1 + Math.min(...nodes.map(({ baseIndex }) => baseIndex)))
  const indexes = Array.from({ length: Math.max(0, last - first + 1) }, (_, at) => first + at)
  return (
    <section class="logs">
      <h2 id="logs">Logs</h2>
      <ul class="note samples" aria-label="Legend">
        <li>
          <span class="cell sample t1 known">x=1</span> committed{hasBug ? '' : ', and permanent'}
        </li>
        <li>
          <span class="cell sample t1 committed">x=1</span> committed, but the node doesn’t know yet
        </li>
        <li>
          <span class="cell sample t1 open">x=2</span> not committed, and may still disappear
        </li>
      </ul>
      {/* Render a row even for an empty log, so that the first entry doesn't resize the diagram. */}
      <div class="scroll" role="region" aria-labelledby="logs" tabIndex={0}>
        <table>
          <thead>
            <tr>
              <th scope="col">Node</th>
              {last === 0 ? <td class="note">All logs are empty. The first leader writes the first entry.</td> : null}
              {indexes.map((index) => (
                <th scope="col" key={index}>
                  {index}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <Row node={node} indexes={indexes} committed={moment.committed} key={node.id} />
            ))}
          </tbody>
        </table>
      </div>
    </section>
  )
}

interface RowProps {
  readonly node: NodeView
  readonly indexes: readonly number[]
  /** The terms of the entries that any node has committed. */
  readonly committed: readonly number[]
}

function Row({ node, indexes, committed }: RowProps): VNode {
  const { id, isUp, state, log, baseIndex } = node
  const commitStatusOf = (index: number): Standing => {
    if (index <= (state?.commitIndex ?? 0)) return 'known'
    return committed[index - 1] === log[index - baseIndex - 1]?.term ? 'committed' : 'open'
  }
  return (
    <tr class={isUp ? '' : 'down'}>
      <th scope="row">
        {id} <small>{state?.role === 'leader' ? 'leader' : isUp ? '' : 'down'}</small>
      </th>
      {indexes.map((index) => (
        <td key={index}>
          {index <= baseIndex ? (
            <span class="cell forgotten" title={`Entry ${index} is in the snapshot of ${id}`}>
              ◆
            </span>
          ) : (
            <Entry entry={log[index - baseIndex - 1]} standing={commitStatusOf(index)} />
          )}
        </td>
      ))}
    </tr>
  )
}

/** `known`: committed, and this node knows it. `committed`: committed, but this node doesn't know yet. */
type Standing = 'known' | 'committed' | 'open'

const COMMIT_STATUS_LABELS: Readonly<Record<Standing, string>> = {
  known: 'committed',
  committed: 'committed, but this node doesn’t know yet',
  open: 'not committed',
}

interface EntryProps {
  readonly entry: EntryView | undefined
  readonly standing: Standing
}

function Entry({ entry, standing }: EntryProps): VNode | null {
  if (entry === undefined) return null
  const text = entry.type === 'command' ? entry.text : ''
  const kind = { noop: 'the empty entry that opens a term', configuration: 'a list of members' }[entry.type] ?? text
  const words = `Entry ${entry.index} from term ${entry.term}: ${kind || 'a command'}, ${COMMIT_STATUS_LABELS[standing]}`
  return (
    <span class={`cell ${termClass(entry.term)} ${standing}`} title={words}>
      {short(text) || (entry.type === 'configuration' ? '⚑' : '·')}
      <small>t{entry.term}</small>
      <span class="unseen">, {COMMIT_STATUS_LABELS[standing]}</span>
    </span>
  )
}

/** Truncates a command. The tooltip shows it in full. */
function short(text: string): string {
  const characters = Array.from(graphemes.segment(text), ({ segment }) => segment)
  return characters.length <= 10 ? text : `${characters.slice(0, 9).join('')}…`
}
