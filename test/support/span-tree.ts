// Test instrumentation that records every span and prints the spans as a tree with virtual timestamps.
import { type Instrumentation, isRaftError } from 'helios-raft'

interface RecordedSpan {
  readonly name: string
  readonly attributes: Readonly<Record<string, string | number>>
  readonly carrier: string
  readonly parent: string | undefined
  readonly beganAt: number
  endedAt: number | null
  error: unknown
}

export class SpanTree {
  readonly spans: RecordedSpan[] = []
  /** Length that each span's `carrier` is padded to. */
  carrierLength = 0
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  get instrumentation(): Instrumentation {
    return {
      name: 'span tree',
      span: (name, attributes, parent) => {
        const carrier = `span-${this.spans.length + 1}`.padEnd(this.carrierLength, '-')
        const span: RecordedSpan = {
          name,
          attributes,
          carrier,
          parent,
          beganAt: this.#now(),
          endedAt: null,
          error: undefined,
        }
        this.spans.push(span)
        return {
          carrier,
          end: (error) => {
            if (span.endedAt !== null) throw new Error(`${name} ended twice`)
            span.endedAt = this.#now()
            span.error = error
          },
        }
      },
    }
  }

  /**
   * Returns one `name node from..to` line per span, indented under its parent. Times are relative to the first span
   * shown.
   */
  text(isRoot: (span: RecordedSpan) => boolean = ({ parent }) => parent === undefined): string[] {
    const roots = this.spans.filter(isRoot)
    const from = roots[0]?.beganAt ?? 0
    const show = (span: RecordedSpan, depth: number): string[] => {
      const { name, attributes, beganAt, endedAt, error } = span
      const peer = attributes['raft.peer'] === undefined ? '' : ` to ${attributes['raft.peer']}`
      const end = endedAt === null ? 'open' : String(endedAt - from)
      const failure = error === undefined ? '' : ` ${isRaftError(error) ? error.code : String(error)}`
      const line = `${'  '.repeat(depth)}${name} ${attributes['raft.node']}${peer} ${beganAt - from}..${end}${failure}`
      const below = this.spans.filter(({ parent }) => parent === span.carrier)
      return [line, ...below.flatMap((each) => show(each, depth + 1))]
    }
    return roots.flatMap((root) => show(root, 0))
  }
}
