import { existsSync } from 'node:fs'
import axe, { type AxeResults } from 'axe-core'
import type { Page } from 'playwright-core'
import { CHROMIUM } from '../../lab/browser.ts'
import { skip } from '../setup/skip.ts'

export const hasBrowser = existsSync(CHROMIUM)

export function needsBrowser(): void {
  if (!hasBrowser) skip('needs chromium (Debian: apt-get install chromium)')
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
