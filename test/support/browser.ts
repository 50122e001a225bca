import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import axe, { type AxeResults } from 'axe-core'
import type { Page } from 'playwright-core'
import { CHROMIUM } from '../../lab/util/browser.ts'
import { skip } from '../setup/skip.ts'

export const hasBrowser = existsSync(CHROMIUM)

export function needsBrowser(): void {
  if (!hasBrowser) skip('needs chromium (Debian: apt-get install chromium-headless-shell)')
}

/** Whether a page hangs in our code, or the browser draws it no more: a click waits in vain for both. */
export async function lifeOf(page: Page): Promise<string> {
  const ends = (script: string) =>
    Promise.race([page.evaluate(script).then(Boolean, Boolean), delay(5000, false)])
  if (!(await ends('true'))) return 'its script hangs'
  return (await ends('new Promise(requestAnimationFrame)')) ? 'it is drawn' : 'the browser draws it no more'
}

/** What keeps somebody from using the page: contrast, names of fields, order of headings ... (axe). */
export async function obstaclesOn(page: Page): Promise<string[]> {
  // What appears has less contrast for a moment.
  await page.locator('.waiting').waitFor({ state: 'detached' })
  await page.evaluate(axe.source)
  const found = (await page.evaluate('axe.run({ resultTypes: ["violations"] })')) as AxeResults
  return found.violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`)}`)
}
