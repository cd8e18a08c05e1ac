// Atlas KV's status page in a browser, while real nodes crash, lag and are refused. Running this file with
// `UPDATE_SCREENSHOTS=1 npx vitest run` retakes the screenshots of docs/images.
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { AtlasCluster, STABLE_LEADER_TIMINGS, cleanUp, poll, createSecuritySettings } from './atlas-process.js'
import { closeBrowser, closePages, open } from '../../../../test/integration/support/browser.js'
import { connect, disconnect } from './redis-clients.js'

const PICTURES = new URL('../../../../docs/images/', import.meta.url)
const TAKES_PICTURES = process.env['UPDATE_SCREENSHOTS'] !== undefined
/** Minimum number of bars in the first chart for a useful screenshot. */
const FEWEST_BARS = 45
const PHONE = { width: 360, height: 800 }
const DESK = { width: 1100, height: 900 }

afterEach(async () => {
  await closePages()
  disconnect()
  await cleanUp()
})
afterAll(closeBrowser)

const urlOf = (cluster: AtlasCluster, id: string): string => `http://127.0.0.1:${cluster.node(id).http}/`

/** Waits for the text without reloading, because the page updates itself. */
async function shows(page: Page, text: string): Promise<void> {
  await page.waitForFunction((wanted) => document.body.innerText.includes(wanted), text)
}

const rowOf = async (page: Page, id: string): Promise<string> =>
  (await page.locator('#members ~ table tbody tr', { hasText: id }).first().innerText()).replace(/\s+/g, ' ')

/** Writes continuously through these nodes, at a varying rate. */
function write(cluster: AtlasCluster, ids: readonly string[]): void {
  for (const [at, id] of ids.entries()) {
    const client = connect(cluster, id)
    const next = async (count: number): Promise<void> => {
      const keys = Array.from(
        { length: 3 + Math.round(2 * Math.sin(count / 40 + at)) },
        (_, key) => `key:${count % 100}:${key}`,
      )
      await Promise.all(keys.map((key) => client.set(key, 'x'.repeat(100)))).catch(() => undefined)
      if (client.status !== 'end') setTimeout(() => void next(count + 1), 20)
    }
    void next(0)
  }
}

/**
 * Checks that the page fits a phone screen, and optionally takes a screenshot.
 * @param picture - the screenshot's file name
 */
async function checkLayout(page: Page, picture: string | null): Promise<void> {
  await page.setViewportSize(PHONE)
  const widths = await page.evaluate(() => [document.documentElement.scrollWidth, document.documentElement.clientWidth])
  expect(widths[0]).toBe(widths[1])
  await page.setViewportSize(DESK)
  if (!TAKES_PICTURES || picture === null) return
  await page.waitForFunction((fewest) => {
    const path = document.querySelector('.curve path')?.getAttribute('d') ?? ''
    return path.split('M').length > fewest
  }, FEWEST_BARS)
  const session = await page.context().newCDPSession(page)
  const { cssContentSize: clip } = await session.send('Page.getLayoutMetrics')
  const shot = { format: 'webp', quality: 80, captureBeyondViewport: true, clip: { ...clip, scale: 1 } } as const
  const { data } = await session.send('Page.captureScreenshot', shot)
  writeFileSync(fileURLToPath(new URL(`${picture}.webp`, PICTURES)), Buffer.from(data, 'base64'))
}

describe.runIf(has('chromium'))('the status page in Chromium', { timeout: 600_000 }, () => {
  it('the status page updates live when the leader is killed and returns, and reconnects after its own node restarts', async () => {
    const cluster = await AtlasCluster.start()
    const leader = await cluster.leader()
    const [own = '', other = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader)
    write(cluster, [own, other])
    const { page, complaints } = await open(urlOf(cluster, own))
    await shows(page, `'${leader}' leads in term`)
    await shows(page, 'all 3 members take part')
    expect(await rowOf(page, leader)).toMatch(/Leader voter/)
    expect(await rowOf(page, other)).toMatch(new RegExp(`Follower voter .*${leader}`))
    // A slow write on a busy machine is reported for a minute.
    if (TAKES_PICTURES) await shows(page, 'The cluster is healthy')
    await checkLayout(page, 'cluster-healthy')

    await cluster.kill(leader)
    await shows(page, `Warning: '${leader}' is down`)
    await shows(page, '2 of 3 members take part')
    expect(await rowOf(page, leader)).toMatch(/Down voter/)
    expect(await page.locator('#logs ~ table tr', { hasText: leader }).innerText()).toContain('Down.')
    await checkLayout(page, 'cluster-leader-killed')
    expect(complaints).toEqual([])

    cluster.startNode(leader)
    await shows(page, 'all 3 members take part')
    await cluster.kill(own)
    await shows(page, `No answer from '${own}'`)
    for (const button of ['Pause', 'Resume']) {
      await page.getByRole('button', { name: button }).click()
      const banners = await page.locator('.verdict:visible').allInnerTexts()
      expect(banners).toEqual([expect.stringMatching(new RegExp(`open another member's status page, .*'${other}'`))])
    }
    await checkLayout(page, null)
    cluster.startNode(own)
    await page.waitForFunction(() => document.getElementById('live')?.textContent === 'Live')
    await shows(page, 'all 3 members take part')
  })

  it('without a majority, the status page advises atlasctl recover, and names its guide', async () => {
    const cluster = await AtlasCluster.start()
    const { page } = await open(urlOf(cluster, 'node-1'))
    for (const id of ['node-2', 'node-3']) await cluster.kill(id)
    await shows(page, 'recover on one survivor')
    const advice = await page.locator('.findings').innerText()
    expect(advice).toMatch(/use atlasctl recover .* examples\/atlas-kv\/docs\/back-up-and-restore\.md#recover-from/)
  })

  it("the status page shows a node paused with SIGSTOP as 'silent' rather than down", async () => {
    const cluster = await AtlasCluster.start(STABLE_LEADER_TIMINGS)
    const leader = await cluster.leader()
    const [frozen = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader)
    const { page } = await open(urlOf(cluster, leader))
    await shows(page, 'all 3 members take part')
    const icon = (): Promise<string | null> => page.locator('link[rel=icon]').getAttribute('href')
    cluster.processes.get(frozen)?.child.kill('SIGSTOP')
    await shows(page, `Warning: '${frozen}' is silent`)
    expect(await rowOf(page, frozen)).toMatch(/Silent voter/)
    expect(await icon(), 'the icon of the tab is orange').toContain('d98200')
    cluster.processes.get(frozen)?.child.kill('SIGCONT')
    await shows(page, `'${frozen}' is back`)
  })

  it('the status page shows that the leader refuses a node whose disk was wiped', async () => {
    const cluster = await AtlasCluster.start(STABLE_LEADER_TIMINGS)
    const leader = await cluster.leader()
    const [wiped = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader)
    const { page, complaints } = await open(urlOf(cluster, leader))
    await cluster.kill(wiped)
    cluster.wipe(wiped)
    cluster.startNode(wiped)
    await shows(page, `Error: '${leader}' leads and refuses '${wiped}'`)
    expect(await rowOf(page, wiped)).toMatch(/Refused voter/)
    await checkLayout(page, null)
    expect(complaints).toEqual([])
  })

  it('the status page shows how far a node with a slow disk is behind', async () => {
    // A follower doesn't respond while it writes, so with short timeouts it would count as silent.
    const cluster = await AtlasCluster.create(STABLE_LEADER_TIMINGS)
    const slowDisk = fileURLToPath(new URL('slow-disk.mjs', import.meta.url))
    cluster.environment = { NODE_OPTIONS: `--import=${slowDisk}` }
    cluster.startAll()
    await cluster.ready()
    const leader = await cluster.leader()
    const [slow = '', other = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader)
    cluster.processes.get(slow)?.child.send({ writeMs: 3_000 })
    write(cluster, [leader, other])
    const { page, complaints } = await open(urlOf(cluster, other))
    await shows(page, `The disk of '${slow}' is slow`)
    await page.waitForFunction((id) => {
      const row = [...document.querySelectorAll('tbody tr')].find((each) => each.textContent?.includes(id))
      return /Behind[^]*entries/.test(row?.textContent ?? '')
    }, slow)
    await checkLayout(page, 'cluster-lagging')
    expect(complaints).toEqual([])
  })

  it('the status page works behind a password, without JavaScript and in dark mode', async () => {
    const by = await createSecuritySettings()
    const cluster = await AtlasCluster.start([], by)
    const url = urlOf(cluster, 'node-1').replace('http:', 'https:')
    const httpCredentials = { username: 'default', password: by.password }
    const browser = { ignoreHTTPSErrors: true, javaScriptEnabled: false, colorScheme: 'dark' } as const
    const { page } = await open(url, { httpCredentials, ...browser })
    // Without JavaScript the page is a static snapshot, and the node may not know its leader yet.
    await poll(async () => {
      await page.reload()
      return (await page.locator('main').innerText()).includes('all 3 members take part')
    })
    expect(await page.locator('#members ~ table tbody tr').count()).toBe(3)
    expect(await page.locator('#pause').isVisible()).toBe(false)
    const ground = await page.evaluate(() => getComputedStyle(document.body).backgroundColor)
    expect(ground).toBe('rgb(17, 20, 26)')
  })
})
