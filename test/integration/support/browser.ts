// Runs the system's Chromium headless for tests of web pages. It can only reach localhost, and its errors and warnings
// are collected.
import { type Browser, type BrowserContext, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { findChromium } from '../../support/probes.js'

const FLAGS = ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--disable-quic', '--no-pings']

let browser: Browser | undefined
const contexts: BrowserContext[] = []

/** A page with its console errors and warnings, which include content security policy violations. */
export interface OpenPage {
  readonly page: Page
  readonly complaints: readonly string[]
}

export async function open(url: string, options: BrowserContextOptions = {}): Promise<OpenPage> {
  browser ??= await chromium.launch({ executablePath: findChromium() ?? '', chromiumSandbox: false, args: FLAGS })
  const context = await browser.newContext(options)
  contexts.push(context)
  const page = await context.newPage()
  const complaints: string[] = []
  page.on('pageerror', (error) => complaints.push(String(error)))
  page.on('console', (message) => {
    if (message.type() === 'error' || message.type() === 'warning') complaints.push(message.text())
  })
  // The test's own timeout applies instead.
  page.setDefaultTimeout(0)
  await page.goto(url)
  return { page, complaints }
}

/** For afterEach. */
export async function closePages(): Promise<void> {
  await Promise.all(contexts.splice(0).map((context) => context.close()))
}

/** For afterAll. */
export async function closeBrowser(): Promise<void> {
  await browser?.close()
  browser = undefined
}
