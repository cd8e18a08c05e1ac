// Builds and serves the playground for a test file, and operates the page as its user does.
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { BrowserContextOptions, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { closeBrowser, closePages, open, type OpenPage } from './browser.js'

const BUILD = fileURLToPath(new URL('../../../playground/build.mjs', import.meta.url))
const MAX_STEPS = 80

export const DESK = { width: 1280, height: 800 }
export const PHONE = { width: 360, height: 740 }
/** With reduced motion, the simulation advances only when stepped. */
export const STILL = { reducedMotion: 'reduce', viewport: DESK } as const

/** A web server for the folder that has `playground.html`. */
interface Site {
  directory: string
  url: string
  /** The names of the files that were requested. */
  readonly requests: string[]
}

interface Playground {
  /** Opens the page from its file, with a URL fragment. */
  readonly playground: (fragment: string, options?: BrowserContextOptions) => Promise<OpenPage>
  readonly site: Site
}

/** Registers the hooks that build the page, and that close the browser and the server. */
export function usePlayground(): Playground {
  const site: Site = { directory: '', url: '', requests: [] }
  let server: Server | undefined
  beforeAll(async () => {
    if (!has('chromium')) return
    site.directory = tempDirectory('playground-')
    await promisify(execFile)(process.execPath, [BUILD, join(site.directory, 'playground.html')])
    server = serverOf(site)
    await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve))
    site.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  })
  afterEach(closePages)
  afterAll(async () => {
    await closeBrowser()
    await new Promise((resolve) => (server === undefined ? resolve(null) : server.close(resolve)))
  })
  const playground: Playground['playground'] = (fragment, options = STILL) =>
    open(`${pathToFileURL(join(site.directory, 'playground.html')).href}${fragment}`, options)
  return { playground, site }
}

function serverOf({ directory, requests }: Site): Server {
  return createServer((request, response) => {
    const name = (request.url ?? '').slice(1)
    requests.push(name)
    readFile(join(directory, name)).then(
      (content) => response.setHeader('Content-Type', name.endsWith('.html') ? 'text/html' : 'text/plain').end(content),
      () => response.writeHead(404).end(),
    )
  })
}

export const headline = (page: Page): Promise<string> => page.locator('.headline').innerText()
export const story = (page: Page): Promise<string> => page.locator('.story').innerText()
/** Returns the lines of "What happened", newest first. */
export const lines = (page: Page): Promise<string[]> => page.locator('.story li > span').allInnerTexts()
export const logs = (page: Page): Promise<string> => page.locator('.logs tbody').innerText()

/** Waits for the next frame, in which the result of an input is drawn. */
export async function drawn(page: Page): Promise<void> {
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))))
}

/** Clicks the button whose name contains `name`, or matches it. */
export async function press(page: Page, name: string | RegExp): Promise<void> {
  await page.getByRole('button', { name }).click()
  await drawn(page)
}

export async function send(page: Page, command: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Command' }).fill(command)
  await press(page, 'Send to')
}

/** Clicks Step until "What happened" matches. The loop runs in the page, where a step takes only one frame. */
export async function stepUntil(page: Page, text: RegExp): Promise<void> {
  await page.locator('.story').waitFor()
  await page.evaluate(
    async ({ pattern, maxSteps }) => {
      const step = [...document.querySelectorAll('button')].find(({ textContent }) => textContent.startsWith('Step'))
      const isShown = (): boolean => pattern.test(document.querySelector<HTMLElement>('.story')?.innerText ?? '')
      for (let steps = 0; steps < maxSteps && !isShown(); steps++) {
        step?.click()
        await new Promise((resolve) => requestAnimationFrame(resolve))
      }
    },
    { pattern: text, maxSteps: MAX_STEPS },
  )
  expect(await story(page)).toMatch(text)
}

/** Saves the run, and returns the path of the file. */
export async function save(page: Page): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Save this run')])
  return download.path()
}

/** Scrolls to "Open a file", chooses the file, and waits until the page plays or refuses it. */
export async function chooseFile(page: Page, path: string): Promise<void> {
  await page.getByText('Open a file').scrollIntoViewIfNeeded()
  await page.locator('input[type=file]').setInputFiles(path)
  await page.getByRole('heading', { name: 'A recorded run' }).or(page.getByRole('alert')).first().waitFor()
  await drawn(page)
}

export async function openFile(page: Page, path: string): Promise<void> {
  await chooseFile(page, path)
  expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
}
