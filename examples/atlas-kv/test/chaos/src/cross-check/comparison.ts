// Counts the verdicts of both checkers by kind of history and reports whether they agree.
import type { Decision } from './both-checkers.js'
import type { Case } from './cases.js'

interface Decisions {
  readonly ours: Decision
  readonly porcupine: Decision
}

const CHECKERS = ['ours', 'porcupine'] as const

export class Comparison {
  readonly #byKind = new Map<string, Decisions[]>()
  readonly #counts = { histories: 0, operations: 0, agreed: 0, disagreed: 0, undecided: 0, wrong: 0 }

  /** Records a case. Returns false if it needs manual investigation. */
  add({ kind, history, expected }: Case, decisions: Decisions): boolean {
    const verdicts = CHECKERS.map((name) => decisions[name].verdict)
    const isSame = verdicts[0] === verdicts[1]
    const result = verdicts.includes('undecided') ? 'undecided' : isSame ? 'agreed' : 'disagreed'
    // Agreement isn't enough: two checkers that accept every history would also agree.
    const isWrong = expected !== null && verdicts.includes(expected === 'ok' ? 'illegal' : 'ok')
    const row = this.#byKind.get(kind) ?? []
    row.push(decisions)
    this.#byKind.set(kind, row)
    this.#counts.histories += 1
    this.#counts.operations += history.length
    this.#counts[result] += 1
    if (isWrong) this.#counts.wrong += 1
    return result === 'agreed' && !isWrong
  }

  get historyCount(): number {
    return this.#counts.histories
  }

  get hasPassed(): boolean {
    const { histories, agreed, wrong } = this.#counts
    return agreed === histories && wrong === 0
  }

  /** A Markdown table followed by a key=value summary line. */
  get report(): string {
    const kinds = [...this.#byKind].sort(([one], [other]) => (one < other ? -1 : 1))
    const rows = kinds.map(([kind, all]) => {
      const cells = CHECKERS.flatMap((name) => [
        countOf(all, name, 'ok'),
        countOf(all, name, 'illegal'),
        msOf(all, name),
      ])
      return `| ${[kind, all.length, ...cells].join(' | ')} |`
    })
    const all = kinds.flatMap(([, decisions]) => decisions)
    const sums = { ...this.#counts, oursMs: msOf(all, 'ours'), porcupineMs: msOf(all, 'porcupine') }
    return [
      '| histories | count | ours: ok | illegal | ms | Porcupine: ok | illegal | ms |',
      '|---|---:|---:|---:|---:|---:|---:|---:|',
      ...rows,
      Object.entries(sums)
        .map(([name, value]) => `${name}=${value}`)
        .join(' '),
    ].join('\n')
  }
}

function countOf(all: readonly Decisions[], name: keyof Decisions, verdict: Decision['verdict']): number {
  return all.filter((decisions) => decisions[name].verdict === verdict).length
}

function msOf(all: readonly Decisions[], name: keyof Decisions): number {
  return Math.round(all.reduce((sum, decisions) => sum + decisions[name].ms, 0))
}
