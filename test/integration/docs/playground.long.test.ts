// Tests the playground in a browser: with mouse and keyboard, on a phone, in dark mode, from a file and from a server.
// Running this file with `UPDATE_SCREENSHOTS=1 npx vitest run` retakes the screenshots of
// docs/how-to/use-the-playground.md.
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { describe, expect, it } from 'vitest'
import { open } from '../support/browser.js'
import { hiddenParts, obscuredLabels } from '../support/playground-geometry.js'
import {
  DESK,
  headline,
  openFile,
  PHONE,
  press,
  save,
  stepUntil,
  STILL,
  story,
  usePlayground,
} from '../support/playground-page.js'
import { SCENES } from '../../../playground/src/scenes/index.js'
import { has } from '../../support/facilities.js'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const PICTURES = new URL('../../../docs/images/', import.meta.url)
const TAKES_PICTURES = process.env['UPDATE_SCREENSHOTS'] !== undefined
/** The URL fragment for each combination of a playground scene and a cluster size that the scene allows. */
const LAYOUTS = SCENES.flatMap(({ name, nodes, isFixed }) =>
  (isFixed === true ? [nodes] : [3, 4, 5, 6, 7]).map((count) => `#scene=${name}&nodes=${count}`),
)
/** Enough steps to elect a leader and fill the logs. */
const LAYOUT_STEPS = 30

const { playground, site } = usePlayground()

async function take(page: Page, name: string): Promise<void> {
  if (!TAKES_PICTURES) return
  const session = await page.context().newCDPSession(page)
  const { cssContentSize } = await session.send('Page.getLayoutMetrics')
  const clip = { ...cssContentSize, height: DESK.height, scale: 1 }
  const shot = { format: 'webp', quality: 85, captureBeyondViewport: true, clip } as const
  const { data } = await session.send('Page.captureScreenshot', shot)
  await writeFile(new URL(`${name}.webp`, PICTURES), Buffer.from(data, 'base64'))
}

describe.runIf(has('chromium'))('the playground in Chromium', { timeout: 360_000 }, () => {
  it('the playground runs from a file with only the keyboard: a leader is elected, killed and replaced', async () => {
    const { page, complaints } = await playground('')
    await stepUntil(page, /leads term 1/)
    const leader = /^(n\d) leads term 1/.exec(await headline(page))?.[1] ?? ''
    const node = page.getByRole('button', { name: new RegExp(`^${leader}: leader`) })
    for (let tabs = 0; !(await node.evaluate((element) => element === document.activeElement)); tabs++) {
      expect(tabs, 'tabs to the leader').toBeLessThan(40)
      await page.keyboard.press('Tab')
    }
    const ring = await node.locator('.halo').evaluate((halo) => getComputedStyle(halo).strokeWidth)
    expect(ring).toBe('3.5px')
    await page.keyboard.press('Enter')
    const kill = page.getByRole('button', { name: `Kill ${leader}` })
    for (let tabs = 0; !(await kill.evaluate((element) => element === document.activeElement)); tabs++) {
      expect(tabs, 'tabs to the button').toBeLessThan(40)
      await page.keyboard.press('Tab')
    }
    await page.keyboard.press('Enter')
    // The change is announced to screen readers.
    await page.getByRole('status').getByText(`${leader} is down.`).waitFor({ state: 'attached' })
    // The same button now restarts the node, and keeps the focus.
    expect(await page.evaluate(() => document.activeElement?.textContent)).toBe(`Restart ${leader}`)
    await stepUntil(page, /leads term [2-9]/)
    expect(await headline(page)).not.toContain(`${leader} leads`)
    expect(complaints).toEqual([])
  })

  it('the playground shows a command being replicated and committed', async () => {
    const { page, complaints } = await playground('#scene=election')
    await stepUntil(page, /Entry 1 \(empty\) is committed/)
    await page.getByRole('textbox', { name: 'Command' }).fill('<b>7</b>')
    await press(page, 'Send to the leader')
    await stepUntil(page, /Entry 2 \(“<b>7<\/b>”\) is committed/)
    expect(await page.locator('.logs tbody').innerText()).toContain('<b>7</b>')
    expect(await page.locator('.logs .known', { hasText: '<b>7</b>' }).count()).toBe(1)
    expect(complaints).toEqual([])
  })

  it('the playground disables sending to a node that is down', async () => {
    const { page } = await playground('#scene=election')
    await stepUntil(page, /Entry 1 \(empty\) is committed/)
    await press(page, 'n1: ')
    await press(page, 'Kill n1')
    expect(await page.getByRole('button', { name: 'Can’t send: n1 is down' }).isDisabled()).toBe(true)
    await press(page, 'Restart n1')
    expect(await page.getByRole('button', { name: 'Send to n1' }).isEnabled()).toBe(true)
  })

  it('the browser playground explains the Figure 8 scenario differently with its Raft safety rule on and off, and shows the violation when it is off', async () => {
    const { page } = await playground('#scene=figure-8')
    expect(await page.locator('.story').innerText()).toContain('Elections, commits and failures will be listed here')
    expect(await page.locator('.about').innerText()).toMatch(/still doesn’t commit[^]*Rule on:[^]*Switch the rule off/)
    expect(await page.locator('.logs').innerText()).toContain('permanent')
    await page.getByRole('checkbox', { name: 'Rule on' }).click()
    await page.getByText('Rule off:').waitFor()
    expect(await page.locator('.about').innerText()).toMatch(/a committed write is lost[^]*Switch the rule on/)
    expect(await page.locator('.logs').innerText()).not.toContain('permanent')
    await stepUntil(page, /A rule is broken/)
    expect(await headline(page)).toMatch(/^A rule is broken\s+n5 leads term \d without entry/)
  })

  it('the playground starts running automatically unless reduced motion is preferred', async () => {
    const time = (page: Page): Promise<string> => page.locator('.clock').innerText()
    const moving = await playground('', { viewport: DESK })
    await moving.page.waitForFunction(() => Number.parseInt(document.querySelector('.clock')?.textContent ?? '') > 20)
    await press(moving.page, 'Pause')
    const still = await playground('')
    expect(await time(still.page)).toBe('0 ms')
    expect(await still.page.getByRole('button', { name: '▶ Run' }).count()).toBe(1)
  })

  it('the playground loads the trace of a seeded bug from a URL, and jumps to the violation', async () => {
    await tracedBug('any-log-may-lead', join(site.directory, 'run.ndjson'))
    for (const colorScheme of ['light', 'dark'] as const) {
      const { page, complaints } = await open(`${site.url}playground.html#run=run.ndjson`, { ...STILL, colorScheme })
      await press(page, 'Go to the broken rule')
      expect(await story(page)).toMatch(/A rule is broken: n\d: it leads term \d+ without entry \d+/)
      expect(await story(page)).toContain('The rule: a new leader holds all that was committed in earlier terms.')
      expect(await page.locator('.side').innerText()).toMatch(
        /The core in this page replayed the events and took the same \d+ steps/,
      )
      await take(page, `playground-planted-bug-${colorScheme}`)
      expect(complaints).toEqual([])
    }
  })

  it('the playground opens a run that it saved, and shows an error for an invalid file', async () => {
    const { page, complaints } = await playground('#scene=forgotten-vote')
    await stepUntil(page, /A rule is broken/)
    const saved = await save(page)
    const file = page.locator('input[type=file]')
    await file.setInputFiles({
      name: '<img src=x>',
      mimeType: 'text/plain',
      buffer: Buffer.from('<script>alert(1)</script>'),
    })
    expect(await page.getByRole('alert').innerText()).toMatch(
      /^'<img src=x>' can’t be played: it is not a trace of the simulator/,
    )
    await openFile(page, saved)
    expect(await page.locator('.side').innerText()).toMatch(/n1 and n2 both lead term 1/)
    expect(complaints).toEqual([])
  })

  it('the playground saves a long run with its early violation, and refuses to save more than it can open', async () => {
    const { page, complaints } = await playground('#scene=figure-8&rule=broken')
    // By then, the page has dropped its oldest moments, including that of the violation.
    await stepToTime(page, 127)
    expect(await headline(page)).toMatch(/^A rule is broken/)
    await openFile(page, await save(page))
    expect(await page.locator('.about').innerText()).toMatch(/A rule is broken: n5 leads term \d without entry 2/)
    await press(page, 'Close')
    await stepToTime(page, 300)
    const downloads: unknown[] = []
    page.on('download', (download) => downloads.push(download))
    await press(page, 'Save this run')
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([expect.stringMatching(/too long to save.* 64 MiB/)])
    expect([downloads, complaints]).toEqual([[], []])
  })

  it('the playground fetches only URLs that the user entered', async () => {
    site.requests.length = 0
    const { page } = await open(`${site.url}playground.html#scene=nowhere`, STILL)
    expect(await page.getByRole('alert').innerText()).toContain(`no scene called 'nowhere'`)
    await press(page, 'Step')
    expect(site.requests).toEqual(['playground.html'])
    await page.getByLabel('URL of a run').fill('missing.ndjson')
    await page.getByRole('button', { name: 'Open a URL' }).click()
    await page.getByText('returned 404').waitFor()
    expect(site.requests).toEqual(['playground.html', 'missing.ndjson'])
  })

  it('the playground fits a phone screen and follows the dark color scheme', async () => {
    const phone = { ...STILL, viewport: PHONE, colorScheme: 'dark' } as const
    const { page } = await playground('#scene=diverged-log', phone)
    await stepUntil(page, /leads term 8/)
    await page.getByText('Network', { exact: true }).click()
    const widths = await page.evaluate(() => [
      document.documentElement.scrollWidth,
      document.documentElement.clientWidth,
    ])
    expect(widths[0]).toBe(widths[1])
    const newest = await page.locator('.logs thead th').last().boundingBox()
    expect((newest?.x ?? 0) + (newest?.width ?? 360), 'the newest entry is in view').toBeLessThan(360)
    expect(await page.evaluate(() => getComputedStyle(document.body).backgroundColor)).toBe('rgb(17, 20, 26)')
  })

  it("the playground shows a scene's explanation once, on the first screen of a phone and of a desktop", async () => {
    for (const viewport of [PHONE, DESK]) {
      const { page } = await playground('#scene=partition', { ...STILL, viewport })
      const box = await page.getByText('The leader and one follower').filter({ visible: true }).boundingBox()
      expect(box!.y + box!.height).toBeLessThan(viewport.height)
    }
  })

  it("the playground's headline names the candidate during an election, and not another scene", async () => {
    const { page } = await playground('#scene=partition')
    await stepUntil(page, /starts an election/)
    expect(await headline(page)).toMatch(/^n\d asks for votes/)
  })

  it.each(LAYOUTS)(
    "the playground at %s shows the nodes' logs without scrolling in a 1280 × 800 window, and no line between nodes crosses a label",
    async (hash) => {
      const { page } = await playground(hash)
      await press(page, 'n1: ')
      for (let step = 0; step < LAYOUT_STEPS; step++) {
        expect(await page.evaluate(hiddenParts), `out of view at step ${step}`).toEqual([])
        expect(await page.evaluate(obscuredLabels), `at step ${step}`).toEqual([])
        // Dispatch the event directly, because a real click would scroll the button into view.
        await page.getByRole('button', { name: 'Step' }).dispatchEvent('click')
        await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(resolve)))
      }
      expect(await page.locator('.logs tbody .cell').count()).toBeGreaterThan(0)
      // Check a phone screen too, where labels are larger. Give every label the widest possible text, regardless of its
      // node's role.
      await page.setViewportSize(PHONE)
      await page.locator('.role').evaluateAll((labels) => labels.map((label) => (label.textContent = 'voted for n7')))
      expect(await page.evaluate(obscuredLabels), 'on a phone').toEqual([])
    },
  )

  // This checks nothing, so it doesn't count as skipped.
  if (TAKES_PICTURES) {
    it('the browser playground is captured in light and dark mode to update the screenshots in the documentation', async () => {
      for (const colorScheme of ['light', 'dark'] as const) {
        const { page } = await playground('#scene=replication', { viewport: DESK, colorScheme })
        // Paused from inside the page, while the last two commands are in flight.
        await page.waitForFunction(() => {
          const isTime = Number.parseInt(document.querySelector('.clock')?.textContent ?? '') >= 355
          if (isTime) document.querySelector<HTMLElement>('button.main')?.click()
          return isTime
        })
        await page.getByRole('button', { name: '▶ Run' }).waitFor()
        await take(page, `playground-${colorScheme}`)
      }
    })
  }
})

/** Clicks Step until the clock shows this time. A step advances a quiet run by 3 s. */
async function stepToTime(page: Page, seconds: number): Promise<void> {
  const secondsNow = async (): Promise<number> => {
    const clock = await page.locator('.clock').innerText()
    return Number.parseFloat(clock) / (clock.endsWith('ms') ? 1_000 : 1)
  }
  while ((await secondsNow()) < seconds) await press(page, 'Step')
}

/** Writes the trace of the first seed that finds the bug, using the simulator's command line. */
async function tracedBug(bug: string, file: string): Promise<void> {
  const simulator = join(ROOT, 'test/tools/dist/sim/sim-main.js')
  const simulate = (...flags: readonly string[]): Promise<string> =>
    promisify(execFile)(process.execPath, [simulator, '--bug', bug, ...flags]).then(
      () => '',
      // The simulator exits with 1 after a violation.
      ({ stderr }: { readonly stderr: string }) => stderr,
    )
  for (let first = 1; first < 100; first += 10) {
    const [, seed] = /violation in seed (\d+)/.exec(await simulate('--seed', String(first), '--seeds', '10')) ?? []
    if (seed !== undefined) return expect(await simulate('--seed', seed, '--trace', file)).toContain('violation')
  }
  throw new Error(`no seed up to 100 finds ${bug}`)
}
