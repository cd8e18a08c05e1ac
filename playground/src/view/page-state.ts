// The state of the page and the actions of its buttons: the open run, the position in it, and the selected node.
import type { NodeId } from 'helios-raft/core'
import { OpenError, runOfFile, runOfUrl } from '../play/fetch-run.js'
import { LiveRun, type LiveSettings } from '../play/live-run.js'
import { Player } from '../play/player.js'
import type { RecordedRun } from '../play/recorded-run.js'
import { TRACE_LIMIT } from '../play/run.js'
import type { Narration } from '../story/moment.js'
import type { ClusterAction } from '../world/cluster-action.js'
import { fragmentOf, parseFragment } from './fragment.js'

/** A recorded run, and its file name or URL. */
export interface Opened {
  readonly name: string
  readonly run: RecordedRun
}

export class PageState {
  /** The player of the run that is shown. */
  player: Player
  /** The open recording; null while a live run is shown. */
  opened: Opened | null = null
  /** The progress of opening a run, or why it can't be opened or saved. */
  notice: { readonly text: string; readonly isProblem: boolean } | null = null
  chosen: NodeId | null = null
  /** Whether minor events are listed too. */
  isDetailed = false
  readonly #onChange: () => void
  readonly #reducedMotion: boolean
  /** The player of the live run. It keeps its position while a recording is open. */
  #livePlayer: Player
  #openings = 0

  constructor(onChange: () => void, reducedMotion: boolean) {
    this.#onChange = onChange
    this.#reducedMotion = reducedMotion
    const route = parseFragment('')
    this.#livePlayer = this.#playerOf(new LiveRun((route as { readonly settings: LiveSettings }).settings))
    this.player = this.#livePlayer
  }

  get live(): LiveRun {
    return this.#livePlayer.run as LiveRun
  }

  /** Shows the scene or run that the URL fragment specifies. */
  navigate(hash: string): void {
    const route = parseFragment(hash)
    if (route.type === 'run') {
      void this.#open(route.url, (progress) => runOfUrl(route.url, location.href, progress))
      return
    }
    this.#openings += 1
    this.opened = null
    this.chosen = null
    this.notice =
      route.unknown === null
        ? null
        : { text: `There is no scene called '${route.unknown}'. Showing the first scene instead.`, isProblem: true }
    this.#livePlayer = this.#playerOf(new LiveRun(route.settings))
    this.#show(this.#livePlayer)
  }

  /** Starts a scene and puts it into the URL. */
  begin(settings: LiveSettings): void {
    this.#goTo(fragmentOf(settings))
  }

  /** Acts on the run as it is shown. Whatever had been simulated beyond that is discarded. */
  do(deed: ClusterAction): void {
    const { player } = this
    player.settle()
    player.run = this.live.upTo(player.moment, player.atMs)
    this.live.do(deed)
    player.jump(player.atMs)
  }

  /** Undoes the action that is shown, or else returns to the previous event. */
  back(): void {
    const { player } = this
    const isLive = this.opened === null
    player.settle()
    if (isLive && this.live.isAction(player.moment)) {
      const { line, atMs } = player.moment
      player.pauseAt(line - 1)
      player.atMs = atMs
    } else {
      player.back(this.isListed)
    }
    const { moment, atMs } = player
    if (isLive && this.live.hasActionAfter(moment)) player.run = this.live.upTo(moment, atMs)
  }

  /** Returns the live run up to the moment that is shown. If that is too long, returns null and shows why. */
  save(): Blob | null {
    this.player.settle()
    const file = this.live.traceUpTo(this.player.moment)
    if (file === null) {
      const seconds = Math.floor((this.live.fullAtMs ?? this.player.atMs) / 1_000)
      this.#notify(`This run is too long to save: after ${seconds} s, it exceeds the limit of ${TRACE_LIMIT}.`, true)
    } else {
      this.dismissNotice()
    }
    return file
  }

  /** Closes the recording, and shows the live run where it was paused. */
  close(): void {
    this.opened = null
    this.player = this.#livePlayer
    // Assigning to `location.hash` would restart the scene.
    history.replaceState(null, '', fragmentOf(this.live.settings))
    this.#onChange()
  }

  dismissNotice(): void {
    this.notice = null
    this.#onChange()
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

  openUrl(url: string): void {
    this.#goTo(`#${new URLSearchParams({ run: url })}`)
  }

  #goTo(fragment: string): void {
    // The browser reports no change if the fragment is the same.
    if (location.hash === fragment) this.navigate(fragment)
    else location.hash = fragment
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
