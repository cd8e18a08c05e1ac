// Delays the first writes of a new single-node cluster. The node may be a member of another cluster that has lost its
// disk. That cluster dials it within about a second, but a single write before then would keep the two apart (H49).
import { RaftError } from 'helios-raft'

export class WriteHold {
  #opened: Promise<void> | null
  #settle: ((error: RaftError | null) => void) | null = null
  #timer: NodeJS.Timeout | undefined

  constructor() {
    this.#opened = new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error))
    })
    // There may be no write to receive the refusal.
    this.#opened.catch(() => {})
  }

  /** What a write has to wait for; null once the hold is released. Rejects if the hold was refused. */
  get opened(): Promise<void> | null {
    return this.#opened
  }

  releaseAfter(ms: number): void {
    if (this.#settle !== null) this.#timer = setTimeout(() => this.release(), ms)
  }

  /** Lets all writes through, unless they were refused already. */
  release(): void {
    if (this.#settle === null) return
    this.#opened = null
    this.#end(null)
  }

  /** Rejects the waiting writes and all later ones, unless the hold was released already. */
  refuse(): void {
    const text = 'this node stopped before it had taken its first write'
    this.#end(new RaftError('RAFT_NO_LEADER', text, { outcome: 'rejected' }))
  }

  #end(error: RaftError | null): void {
    clearTimeout(this.#timer)
    this.#settle?.(error)
    this.#settle = null
  }
}
