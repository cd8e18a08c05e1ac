// Writes this node's addresses and data limits into the membership whenever they are missing there: at the first start, and after the node
// was removed and added again. The rest of its metadata is kept.
import { setTimeout as wait } from 'node:timers/promises'
import type { RaftNode } from 'helios-raft'
import type { KvCommand, KvResult } from '../state-machine/command.js'

/** Between two attempts. At first all members announce themselves, and only one change is made at a time. */
const RETRY_MS = 250

interface AnnouncerOptions {
  readonly node: Pick<RaftNode<KvCommand, KvResult>, 'updateMember' | 'ready' | 'id' | 'status' | 'on'>
  /** For the metadata of this node's member. */
  readonly facts: Readonly<Record<string, string>>
}

export class Announcer {
  readonly #options: AnnouncerOptions
  #facts: Readonly<Record<string, string>>
  readonly #ended = new AbortController()
  #wake = (): void => {}

  constructor(options: AnnouncerOptions) {
    this.#options = options
    this.#facts = options.facts
  }

  /** Announces a changed fact, too. */
  change(facts: Readonly<Record<string, string>>): void {
    this.#facts = { ...this.#facts, ...facts }
    this.#wake()
  }

  /**
   * Waits until this node is ready, then announces its facts whenever the membership lacks them. Resolves at `stop`.
   */
  async run(): Promise<void> {
    const { node } = this.#options
    const { signal } = this.#ended
    node.on('configuration', () => this.#wake())
    while (!signal.aborted) {
      // Set up before the membership is read, so that no change is missed.
      const changed = new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      const facts = this.#facts
      try {
        await node.ready({ signal })
        const self = node.status().configuration.members.find(({ id }) => id === node.id)
        const isKnown = Object.entries(facts).every(([name, fact]) => (self?.metadata?.[name] ?? '') === fact)
        if (self === undefined || isKnown) await changed
        else await node.updateMember(node.id, { metadata: { ...self.metadata, ...facts } }, { signal })
      } catch {
        // Rejects at `stop`, which ends the loop.
        await wait(RETRY_MS, undefined, { signal }).catch(() => {})
      }
    }
  }

  stop(): void {
    this.#ended.abort()
    this.#wake()
  }
}
