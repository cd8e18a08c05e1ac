// The state of the page and the actions of its buttons: the open run, the position in it, and the selected node.
import type { NodeId } from 'helios-raft/core'
import { OpenError, runOfFile, runOfUrl } from '../play/fetch-run.js'
import { LiveRun, type LiveSettings } from '../play/live-run.js'
import { Player } from '../play/player.js'
import type { RecordedRun } from '../play/recorded-run.js'
import type { Told } from '../story/moment.js'
import type { Deed } from '../world/deed.js'
import { addressOf, wishIn } from './address.js'

/** A recorded run, and its file name or URL. */
export interface Opened {
  readonly name: string
  readonly run: RecordedRun
}

export class Desk {
  player: Player
  live: LiveRun
  /** The open recording; null while a live run is shown. */
  opened: Opened | null = null
  /** The progress or the error of opening a run. */
  notice: { readonly text: string; readonly isProblem: boolean } | null = null
  chosen: NodeId | null = null
  /** Whether minor events are listed too. */
  isDetailed = false
  readonly #onChange: () => void
  readonly #isCalm: boolean
  #openings = 0

  constructor(onChange: () => void, isCalm: boolean) {
    this.#onChange = onChange
    this.#isCalm = isCalm
    const wish = wishIn('')
    this.live = new LiveRun((wish as { readonly settings: LiveSettings }).settings)
    this.player = this.#playerOf(this.live)
  }

  /** Shows the scene or run that the URL fragment specifies. */
  follow(hash: string): void {
    const wish = wishIn(hash)
    if (wish.type === 'run') return void this.openUrl(wish.url)
    this.#openings += 1
    this.opened = null
    this.chosen = null
    this.notice =
      wish.unknown === null
        ? null
        : { text: `There is no scene called '${wish.unknown}'. Showing the first scene instead.`, isProblem: true }
    this.live = new LiveRun(wish.settings)
    this.#show(this.#playerOf(this.live))
  }

  /** Starts a scene and puts it into the URL. */
  begin(settings: LiveSettings): void {
    const address = addressOf(settings)
    if (location.hash === address) this.follow(address)
    else location.hash = address
  }

  do(deed: Deed): void {
    const { player } = this
    player.settle()
    if (this.live.now > player.atMs) {
      this.live = this.live.upTo(player.moment)
      this.live.extendTo(player.atMs)
    }
    this.live.do(deed)
    player.change(this.live)
  }

  choose(node: NodeId | null): void {
    this.chosen = node
    this.#onChange()
  }

  tellDetails(isDetailed: boolean): void {
    this.isDetailed = isDetailed
    this.#onChange()
  }

  readonly isWorthIt = ({ isMinor }: Told): boolean => this.isDetailed || !isMinor

  openFile(file: File): Promise<void> {
    return this.#open(file.name, (progress) => runOfFile(file, progress))
  }

  openUrl(url: string): Promise<void> {
    return this.#open(url, (progress) => runOfUrl(url, location.href, progress))
  }

  async #open(name: string, read: (progress: (lines: number) => void) => Promise<RecordedRun>): Promise<void> {
    this.#openings += 1
    const opening = this.#openings
    const isCurrent = (): boolean => opening === this.#openings
    this.#notify(`Opening ${name} …`)
    try {
      const run = await read((lines) => {
        if (isCurrent()) this.#notify(`Opening ${name}: ${lines} lines so far …`)
      })
      if (!isCurrent()) return
      this.notice = null
      this.opened = { name, run }
      this.chosen = null
      const player = this.#playerOf(run)
      player.speed = speedOf(run)
      this.#show(player)
    } catch (error) {
      if (isCurrent()) this.#notify(error instanceof OpenError ? error.message : String(error), true)
    }
  }

  #notify(text: string, isProblem: boolean = false): void {
    this.notice = { text, isProblem }
    this.#onChange()
  }

  #playerOf(run: LiveRun | RecordedRun): Player {
    const player = new Player(run, this.#onChange)
    player.isCalm = this.#isCalm
    return player
  }

  #show(player: Player): void {
    this.player.isPlaying = false
    this.player = player
    // No autoplay for users who prefer reduced motion.
    player.play(!this.#isCalm)
  }
}

/** Returns a speed that plays a recorded run in about a minute, whether it lasted a second or many minutes. */
function speedOf({ moments, endsAt }: RecordedRun): number {
  const tellingMs = Math.max(1, endsAt - (moments[0]?.atMs ?? 0))
  return Math.min(5_000, Math.max(5, tellingMs / 60))
}
