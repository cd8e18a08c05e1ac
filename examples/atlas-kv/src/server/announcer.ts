// Publishes this node's addresses and data limits in its member metadata whenever they are missing: on the first start,
// and after the node is removed and re-added. Other metadata is preserved.
import { setTimeout as wait } from 'node:timers/promises'
import type { RaftNode } from 'helios-raft'
import type { KvCommand, KvResult } from '../state-machine/command.js'

/** Retry delay. At startup all members announce concurrently, but only one membership change can run at a time. */
const RETRY_MS = 250

interface AnnouncerOptions {
  readonly node: Pick<RaftNode<KvCommand, KvResult>, 'updateMember' | 'ready' | 'id' | 'status' | 'on'>
  /** Entries to publish in this node's member metadata. */
  readonly facts: Readonly<Record<string, string>>
}

export class Announcer {
  readonly #options: AnnouncerOptions
  #metadata: Readonly<Record<string, string>>
  readonly #ended = new AbortController()
  #wake = (): void => {}

  constructor(options: AnnouncerOptions) {
    this.#options = options
    this.#metadata = options.facts
  }

  /** Updates metadata entries and announces the change. */
  change(facts: Readonly<Record<string, string>>): void {
    this.#metadata = { ...this.#metadata, ...facts }
    this.#wake()
  }

  /**
   * Waits until this node is ready, then publishes its metadata whenever the membership lacks it. Resolves on `stop`.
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
      const facts = this.#metadata
      try {
        await node.ready({ signal })
        const self = node.status().configuration.members.find(({ id }) => id === node.id)
        const isKnown = Object.entries(facts).every(([name, fact]) => (self?.metadata?.[name] ?? '') === fact)
        if (self === undefined || isKnown) await changed
        else await node.updateMember(node.id, { metadata: { ...self.metadata, ...facts } }, { signal })
      } catch {
        // The wait rejects on `stop`, and the loop then exits.
        await wait(RETRY_MS, undefined, { signal }).catch(() => {})
      }
    }
  }

  stop(): void {
    this.#ended.abort()
    this.#wake()
  }
}
