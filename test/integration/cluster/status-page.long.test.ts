// The status page of `openCluster` in a browser: its colours, its queue table, and what it shows when its server hangs.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { statusPage } from 'helios-raft/status-page'
import { afterAll, afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { has } from '../../support/facilities.js'
import { startSlowCluster } from '../../support/slow-cluster.js'
import { closeBrowser, closePages, open } from '../support/browser.js'

afterEach(closePages)
afterAll(closeBrowser)

async function serve() {
  const cluster = await openCluster({
    id: 'a',
    storage: memoryStorage(),
    transport: new MemoryNetwork().transport('a'),
  })
  await cluster.node.ready()
  onTestFinished(() => cluster.close())
  return { cluster, ...(await listen(statusPage(cluster))) }
}

async function listen(handler: ReturnType<typeof statusPage>) {
  const state = { isFrozen: false }
  const server = createServer((request, response) => {
    if (!state.isFrozen) void handler(request, response)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { state, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` }
}

describe.runIf(has('chromium'))('the status page in Chromium', { timeout: 120_000 }, () => {
  it('the status page is green while the cluster is healthy, and its queue table fits a phone screen', async () => {
    const { cluster, url } = await serve()
    await cluster.queue('a-queue-with-a-name-that-is-too-long-for-a-phone').add({})
    const { page, complaints } = await open(url, { viewport: { width: 360, height: 800 } })
    await page.getByText('The cluster is healthy').waitFor()
    const colour = await page.locator('.verdict').evaluate((verdict) => getComputedStyle(verdict).color)
    const [red = 0, green = 0, blue = 0] = colour.match(/\d+/g)?.map(Number) ?? []
    expect(green).toBeGreaterThan(Math.max(red, blue))
    const row = await page.locator('#queues ~ table tbody tr').innerText()
    expect(row.replace(/\s+/g, ' ')).toContain('Workers none jobs wait until a process calls work() Waiting 1 ')
    const { scrollWidth, clientWidth } = await page.evaluate(() => {
      return { scrollWidth: document.documentElement.scrollWidth, clientWidth: document.documentElement.clientWidth }
    })
    expect(scrollWidth).toBe(clientWidth)
    expect(complaints).toEqual([])
  })

  it('the status page shows a progress bar for a restore, and its table of states fits a phone screen', async () => {
    const cluster = await startSlowCluster()
    await cluster.restoreHalfway()
    const { url } = await listen(statusPage(cluster.node('a'), { others: () => cluster.statuses }))
    const { page, complaints } = await open(url, { viewport: { width: 360, height: 800 } })
    const textOf = async (table: string) =>
      (await page.locator(`#${table} ~ table tbody tr`).first().innerText()).replace(/\s+/g, ' ')
    const percent = await page.locator('progress').evaluate((bar: HTMLProgressElement) => bar.value)
    expect(await textOf('snapshots')).toMatch(new RegExp(`^c Work Restoring Progress .* of 200 kB \\(${percent}%\\)`))
    expect(await textOf('states')).toMatch(/^a State main Committed up to \d+ /)
    const widths = await page.evaluate(() => [
      document.documentElement.scrollWidth,
      document.documentElement.clientWidth,
    ])
    expect(widths[0]).toBe(widths[1])
    expect(complaints).toEqual([])
  })

  it("the status page shows 'No answer' and the time of its last update while its server hangs", async () => {
    const { state, url } = await serve()
    const { page } = await open(url)
    state.isFrozen = true
    const banner = await page.getByRole('alert').innerText()
    const time = await page.locator('main').getAttribute('data-time')
    expect(banner).toMatch(new RegExp(`^No answer from 'a'.*the state at ${time}\\.`, 's'))
    expect(banner, 'there is no other member').not.toContain('another member')
    expect(await page.title()).toBe('No answer – a')
  })

  it('a paused status page reports that its node has stopped answering, and keeps its content when it returns', async () => {
    const { state, url } = await serve()
    const { page } = await open(url)
    await page.getByRole('button', { name: 'Pause' }).click()
    const content = await page.locator('main').innerText()
    state.isFrozen = true
    await page.getByRole('alert').waitFor()
    expect(await page.getByText('The cluster is healthy').isVisible()).toBe(false)
    state.isFrozen = false
    await page.getByRole('alert').waitFor({ state: 'detached' })
    expect([await page.locator('#live').innerText(), await page.locator('main').innerText()]).toEqual([
      'Paused',
      content,
    ])
  })
})
