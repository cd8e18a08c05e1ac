// The state of the page and the actions of its buttons: the open run, the position in it, and the selected node.
import type { NodeId } from 'helios-raft/core'
import { OpenError, runOfFile, runOfUrl } from '../play/fetch-run.js'
import { LiveRun, type LiveSettings } from '../play/live-run.js'
import { Player } from '../play/player.js'
import type { RecordedRun } from '../play/recorded-run.js'
import type { Narration } from '../story/moment.js'
import type { ClusterAction } from '../world/cluster-action.js'
import { fragmentOf, parseFragment } from './fragment.js'

/** A recorded run, and its file name or URL. */
export interface Opened {
  readonly name: string
  readonly run: RecordedRun
}

export class PageState {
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
  readonly #reducedMotion: boolean
  #openings = 0

  constructor(onChange: () => void, reducedMotion: boolean) {
    this.#onChange = onChange
    this.#reducedMotion = reducedMotion
    const route = parseFragment('')
    this.live = new LiveRun((route as { readonly settings: LiveSettings }).settings)
    this.player = this.#playerOf(this.live)
  }

  /** Shows the scene or run that the URL fragment specifies. */
  navigate(hash: string): void {
    const route = parseFragment(hash)
    if (route.type === 'run') return void this.openUrl(route.url)
    this.#openings += 1
    this.opened = null
    this.chosen = null
    this.notice =
      route.unknown === null
        ? null
        : { text: `There is no scene called '${route.unknown}'. Showing the first scene instead.`, isProblem: true }
    this.live = new LiveRun(route.settings)
    this.#show(this.#playerOf(this.live))
  }

  /** Starts a scene and puts it into the URL. */
  begin(settings: LiveSettings): void {
    const address = fragmentOf(settings)
    if (location.hash === address) this.navigate(address)
    else location.hash = address
  }

  do(deed: ClusterAction): void {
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

  setDetailed(isDetailed: boolean): void {
    this.isDetailed = isDetailed
    this.#onChange()
  }

  readonly isListed = ({ isMinor }: Narration): boolean => this.isDetailed || !isMinor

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
    player.reducedMotion = this.#reducedMotion
    return player
  }

  #show(player: Player): void {
    this.player.isPlaying = false
    this.player = player
    // No autoplay for users who prefer reduced motion.
    player.play(!this.#reducedMotion)
  }
}

/** Returns a speed that plays a recorded run in about a minute, whether it lasted a second or many minutes. */
function speedOf({ moments, endsAt }: RecordedRun): number {
  const durationMs = Math.max(1, endsAt - (moments[0]?.atMs ?? 0))
  return Math.min(5_000, Math.max(5, durationMs / 60))
}
