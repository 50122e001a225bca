import { mkdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { type Browser, chromium, type Page } from 'playwright-core'

/**
 * Debian's headless shell; no browser is downloaded. Full Chromium takes 50% longer per page and can stall
 * without rendering a frame.
 */
export const CHROMIUM = '/usr/bin/chromium-headless-shell'
/** Only ends a hang: a loaded machine needs many seconds to start a browser. */
const TIMEOUT_MS = 120_000
/** The weight of three services. */
const BROWSER_NICE = '-5'
/** Drawing and networking run in the main process, which saves a tenth of the CPU time. */
const BROWSER_ARGS = [
  '--disable-gpu',
  '--disable-software-rasterizer',
  '--in-process-gpu',
  // This replaces the list of Playwright, which needs the second feature for screenshots.
  '--enable-features=NetworkServiceInProcess2,CDPScreenshotNewSurface',
]

/**
 * @param folder the browser's home and temporary directory
 * @param inside a command prefix that enters a network namespace
 */
export async function openBrowser(folder: string, inside?: readonly string[]): Promise<Browser> {
  mkdirSync(folder, { recursive: true })
  const wrapper = `${folder}/chromium`
  if (inside)
    await writeFile(wrapper, `#!/bin/sh\nexec ${inside.join(' ')} ${CHROMIUM} "$@"\n`, { mode: 0o755 })
  const browser = await chromium.launch({
    executablePath: inside ? wrapper : CHROMIUM,
    timeout: TIMEOUT_MS,
    env: { ...process.env, HOME: folder, TMPDIR: folder },
    args: BROWSER_ARGS,
  })
  await raiseCpuWeight(browser)
  return browser
}

/**
 * All processes of the browser share one session, and so the CPU weight of one among dozens of services
 * (sched(7), "autogroup"). Only root may raise it.
 */
async function raiseCpuWeight(browser: Browser): Promise<void> {
  const session = await browser.newBrowserCDPSession()
  const { processInfo } = await session.send('SystemInfo.getProcessInfo')
  await session.detach()
  const main = processInfo.find(({ type }) => type === 'browser')
  if (main) await writeFile(`/proc/${main.id}/autogroup`, BROWSER_NICE).catch(() => {})
}

export interface WatchedPage {
  readonly page: Page
  /** The page's script errors and CSP violations. */
  readonly errors: string[]
}

/** Opens a blank page in a new browser context, whose relative URLs lead to `address`. */
export async function openBlankPage(browser: Browser, address: string): Promise<WatchedPage> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, baseURL: address })
  context.setDefaultTimeout(TIMEOUT_MS)
  const page = await context.newPage()
  const errors: string[] = []
  page.on('pageerror', (error) => errors.push(String(error)))
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted(HTML|Type|Script)/.test(message.text())) errors.push(message.text())
  })
  return { page, errors }
}

/** Opens a page of the console in a new browser context. */
export async function openPage(browser: Browser, address: string, path = '/'): Promise<WatchedPage> {
  const opened = await openBlankPage(browser, address)
  await opened.page.goto(path)
  return opened
}

export async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Log in' }).click()
}

/** Opens a page through the desktop's navigation: its question first, and then its title. */
export async function goToPage(page: Page, title: string): Promise<void> {
  const link = page.getByRole('link', { name: title, exact: true, includeHidden: true })
  const section = page.locator('.navigation-questions > li').filter({ has: link })
  await section.getByRole('link').first().click()
  await section.locator(link).click()
}
