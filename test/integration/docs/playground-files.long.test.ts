// Tests in a browser that the playground saves the run on the screen, and what it does when a run is opened and closed.
import { fileURLToPath } from 'node:url'
import type { Locator, Page } from 'playwright-core'
import { describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { open } from '../support/browser.js'
import {
  chooseFile,
  DESK,
  drawn,
  headline,
  lines,
  logs,
  openFile,
  PHONE,
  press,
  save,
  send,
  stepUntil,
  STILL,
  story,
  usePlayground,
} from '../support/playground-page.js'

/** The scene `forgotten-vote` up to its violation, as "Save this run" wrote it in release 0.1. Never change the file. */
const RELEASED_RUN = fileURLToPath(new URL('../../golden/playground-run-0.1.ndjson', import.meta.url))
const NO_TRACE = fileURLToPath(new URL('../../../LICENSE', import.meta.url))

const { playground, site } = usePlayground()

async function slideToEnd(page: Page): Promise<void> {
  await page.getByRole('slider').press('End')
  await drawn(page)
}

function isInView(element: Locator): Promise<boolean> {
  return element.evaluate((each) => {
    const { top, bottom } = each.getBoundingClientRect()
    return top >= 0 && bottom <= innerHeight
  })
}

describe.runIf(has('chromium'))('saving a run in the playground', () => {
  it('a saved playground run has neither an action that Back undid nor the events after it', async () => {
    const { page } = await playground('#scene=election')
    await stepUntil(page, /There is a leader/)
    await send(page, 'kept')
    await press(page, 'n4: ')
    await press(page, 'Kill n4')

    await press(page, 'Step')
    await press(page, 'Back')
    await press(page, 'Back')
    const shown = await lines(page)
    expect(shown[0]).toMatch(/^n4 appends .*“kept”/)
    await openFile(page, await save(page))
    await slideToEnd(page)
    expect(await lines(page)).toEqual(shown)
  })

  it('a playground run that is saved before its violation ends at the moment on the screen', async () => {
    const { page } = await playground('#scene=forgotten-vote')
    await stepUntil(page, /A rule is broken/)
    while (!(await lines(page))[0]?.startsWith('n1 won with')) await press(page, 'Back')
    const shown = await lines(page)
    await openFile(page, await save(page))
    await slideToEnd(page)
    expect(await lines(page)).toEqual(shown)
    expect(await page.locator('.about').innerText()).toMatch(/No rule was broken[^]*took the same \d+ steps/)
  })

  it('a playground run that is saved after its violation continues to the moment on the screen', async () => {
    const { page } = await playground('#scene=figure-8&rule=broken')
    await stepUntil(page, /n3 drops/)
    const shown = await lines(page)
    await openFile(page, await save(page))
    await slideToEnd(page)
    expect(await lines(page)).toEqual(shown)
    await press(page, 'Go to the broken rule')
    expect((await lines(page))[0]).toMatch(/^A rule is broken/)
  })

  it.each(['figure-8', 'diverged-log'])(
    'a saved run of the scene %s has the commands of the initial logs',
    async (scene) => {
      const { page } = await playground(`#scene=${scene}`)
      await page.locator('.logs .cell').first().waitFor()
      const shown = await logs(page)
      expect(shown).toContain('a=1')
      await press(page, 'Step')
      await openFile(page, await save(page))
      expect(await logs(page)).toBe(shown)
    },
  )

  it("the end of the playground's slider shows the violation with which a saved run ends", async () => {
    const { page } = await playground('#scene=forgotten-vote')
    await stepUntil(page, /A rule is broken/)
    await openFile(page, await save(page))
    await slideToEnd(page)
    expect(await headline(page)).toMatch(/^A rule is broken/)
  })

  it("the playground's Step reaches the next event when the slider is only a rounding error before it", async () => {
    const { page } = await playground('', { viewport: DESK })
    await openFile(page, RELEASED_RUN)
    // The violation is at 264.0631614900194 ms, and a slider keeps 15 digits.
    await page.getByRole('slider').fill('264.063161490019')
    await drawn(page)
    expect(await headline(page)).not.toContain('A rule is broken')
    // The fake clock draws a frame every 16 ms, however busy the machine is.
    await page.clock.install()
    await page.getByRole('button', { name: 'Step' }).click()
    await page.clock.runFor(1_000)
    expect(await headline(page)).toMatch(/^A rule is broken/)
  })
})

describe.runIf(has('chromium'))('opening a run in the playground', () => {
  it('the playground opens a run that release 0.1 saved, and shows its violation', async () => {
    const { page, complaints } = await playground('')
    await openFile(page, RELEASED_RUN)
    expect(await page.locator('.about').innerText()).toContain('Version 0.1.0 saved this run')
    await stepUntil(page, /A rule is broken: n1 and n2 both lead term 1/)
    expect(await story(page)).toContain('n3 votes for n2 in term 1')
    expect(complaints).toEqual([])
  })

  it.each([DESK, PHONE])(
    'the playground shows the result of opening a file or URL within a window of $width × $height',
    async (viewport) => {
      const { page } = await open(`${site.url}playground.html`, { ...STILL, viewport })
      const saved = await save(page)
      await chooseFile(page, NO_TRACE)
      expect(await isInView(page.getByRole('alert'))).toBe(true)
      await page.getByLabel('URL of a run').fill('missing.ndjson')
      // The second attempt doesn't change the page's address.
      for (let attempts = 0; attempts < 2; attempts++) {
        await press(page, 'Dismiss')
        await press(page, 'Open a URL')
        await page.getByText('returned 404').waitFor()
        expect(await isInView(page.getByRole('alert'))).toBe(true)
      }
      await press(page, 'Dismiss')
      await openFile(page, saved)
      expect(await isInView(page.locator('.stage'))).toBe(true)
    },
  )

  it('closing a recording in the playground returns to the live run as it was, with the focus on Run', async () => {
    const { page } = await playground('#scene=election')
    await stepUntil(page, /There is a leader/)
    await send(page, 'mine')
    const shown = await lines(page)
    await openFile(page, await save(page))
    await page.getByRole('button', { name: 'Close' }).press('Enter')
    await page.getByRole('heading', { name: 'An election' }).waitFor()
    expect(await lines(page)).toEqual(shown)
    expect(await page.evaluate(() => document.activeElement?.textContent)).toBe('▶ Run')
    await stepUntil(page, /\(“mine”\) is committed/)
  })
})
