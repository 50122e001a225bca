import { mkdirSync } from 'node:fs'
import { type Browser, chromium, type Page } from 'playwright-core'

/**
 * Debian's; no other is fetched. Without the windows of the whole browser, which takes half as long again for
 * a visit, and in which a page once got no frame for two minutes.
 */
export const CHROMIUM = '/usr/bin/chromium-headless-shell'
/** A deadline that ends what would never end: a busy machine starts a browser in many seconds. */
const TIMEOUT_MS = 120_000

/** @param folder of what it writes */
export function openBrowser(folder: string): Promise<Browser> {
  mkdirSync(folder, { recursive: true })
  return chromium.launch({
    executablePath: CHROMIUM,
    timeout: TIMEOUT_MS,
    env: { ...process.env, HOME: folder, TMPDIR: folder },
    args: ['--disable-gpu', '--disable-dev-shm-usage'],
  })
}

/** A page of a new visitor, and what went wrong in it: errors, and what its rules have refused. */
export async function openPage(browser: Browser, address: string): Promise<{ page: Page; errors: string[] }> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, baseURL: address })
  context.setDefaultTimeout(TIMEOUT_MS)
  const page = await context.newPage()
  const errors: string[] = []
  page.on('pageerror', (error) => errors.push(String(error)))
  page.on('console', (message) => {
    if (/Content Security Policy|TrustedHTML/.test(message.text())) errors.push(message.text())
  })
  await page.goto('/')
  return { page, errors }
}

export async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Log in' }).click()
}
