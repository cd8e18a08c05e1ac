// The whole page: the cluster and its logs on one side, the description and the events on the other.
import { useLayoutEffect, useMemo } from 'preact/hooks'
import type { VNode } from 'preact'
import { Actions } from './actions.js'
import type { PageState } from './page-state.js'
import { Headline } from './headline.js'
import { Legend } from './legend.js'
import { Logs } from './logs.js'
import { OpenedCard, OpenForm } from './opened.js'
import { focusPlayback } from './reveal.js'
import { SceneCard, SceneIntro, ScenePicker } from './scene-card.js'
import { Stage } from './stage.js'
import { Story } from './story.js'
import { Transport } from './transport.js'

const legend = <Legend />

/** Matches a window with one column, as style.css lays it out. */
export const ONE_COLUMN: MediaQueryList = matchMedia('(max-width: 44rem)')

export function App({ desk }: { readonly desk: PageState }): VNode {
  const { player, opened, isDetailed } = desk
  const { moment } = player
  const hasBug = opened === null ? desk.live.settings.isRuleBroken : typeof opened.run.header.bug === 'string'
  // Memoized, because these change only with the moment, which can last for a hundred frames.
  const logs = useMemo(() => <Logs moment={moment} hasBug={hasBug} />, [moment, hasBug])
  const headline = useMemo(() => <Headline moment={moment} broken={player.broken} />, [moment, player])
  const story = useMemo(() => <Story desk={desk} />, [moment, isDetailed, player])
  // In one column, the events go directly below Step, so that the reader sees what each step did.
  const isOneColumn = ONE_COLUMN.matches
  useLayoutEffect(() => {
    if (opened !== null) focusPlayback()
  }, [opened])
  return (
    <>
      <header>
        <div>
          <h1>Raft playground</h1>
          <p>The real helios-raft core, running entirely in your browser.</p>
        </div>
        <ScenePicker desk={desk} />
      </header>
      <Notice desk={desk} />
      <main>
        {opened === null ? <SceneIntro desk={desk} /> : null}
        <div class="board">
          <section class="cluster" aria-label="Cluster">
            {headline}
            <div class="scenery">
              <Stage desk={desk} />
              <div class="controls">
                <Transport desk={desk} />
                {isOneColumn ? story : null}
                {opened === null ? <Actions desk={desk} /> : null}
                {legend}
              </div>
            </div>
          </section>
          {logs}
          <div class="side">
            {opened === null ? <SceneCard desk={desk} /> : <OpenedCard desk={desk} opened={opened} />}
            {isOneColumn ? null : story}
          </div>
        </div>
        <OpenForm desk={desk} />
      </main>
    </>
  )
}

/** A message that stays in view wherever the page is scrolled to. */
function Notice({ desk }: { readonly desk: PageState }): VNode | null {
  const { notice } = desk
  if (notice === null) return null
  return (
    <div class={notice.isProblem ? 'notice bad' : 'notice'}>
      <p role={notice.isProblem ? 'alert' : 'status'}>{notice.text}</p>
      {notice.isProblem ? (
        <button type="button" onClick={() => desk.dismissNotice()}>
          Dismiss
        </button>
      ) : null}
    </div>
  )
}
