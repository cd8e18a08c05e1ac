// A consumer of the watched database's feed. Its cursor and its mirror of the data are kept in the run's process, so it
// can continue on any member, whatever has happened to that member.
import { applyWrites, type GroupWriter } from './group-writer.js'
import type { Member } from './member.js'
import { MISSING } from './values.js'

export class Consumer {
  readonly name: string
  readonly mirror = new Map<string, number>()
  changeCount = 0
  /** How often it has continued on another process. */
  moveCount = 0
  /** The log index of the last change. */
  index = 0
  #cursor: string
  #pid: number | undefined

  constructor(name: string, cursor: string) {
    this.name = name
    this.#cursor = cursor
  }

  has(writer: GroupWriter): boolean {
    return this.#versionOf(writer) >= writer.version
  }

  /**
   * Reads the feed until it has every batch that the writers had acknowledged at the call.
   * @param keepsFeed - whether the feed stays open for the next call
   * @throws Error if a batch is skipped or repeated
   */
  async catchUp(member: Member, writers: readonly GroupWriter[], keepsFeed: boolean): Promise<void> {
    const goals = writers.map((writer) => ({ writer, version: writer.version }))
    if (member.pid !== this.#pid) this.moveCount += 1
    this.#pid = member.pid
    while (goals.some(({ writer, version }) => this.#versionOf(writer) < version)) {
      const { index, cursor, writes } = await member.call('nextChange', this.name, this.#cursor)
      const subject = `the feed of ${this.name} on ${member.id}`
      if (index <= this.index) throw new Error(`${subject} has index ${index} after ${this.index}`)
      for (const writer of writers) {
        const previous = this.#versionOf(writer)
        const next = writes.find(([key]) => key === writer.counterKey)?.[1]
        if (next !== undefined && next !== previous + 1) {
          throw new Error(`${subject} has batch ${next} of '${writer.prefix}' after batch ${previous}`)
        }
      }
      applyWrites(this.mirror, writes)
      this.index = index
      this.#cursor = cursor
      this.changeCount += 1
    }
    if (!keepsFeed) await member.call('closeFeed', this.name)
  }

  #versionOf({ counterKey }: GroupWriter): number {
    return this.mirror.get(counterKey) ?? MISSING
  }
}
