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

/**
 * Diagnoses a click that timed out: either the page's script hangs, or the browser has stopped rendering it.
 */
export async function diagnosePage(page: Page): Promise<string> {
  const completes = (script: string) =>
    Promise.race([page.evaluate(script).then(Boolean, Boolean), delay(5000, false)])
  if (!(await completes('true'))) return 'its script hangs'
  return (await completes('new Promise(requestAnimationFrame)'))
    ? 'it is rendering'
    : 'the browser has stopped rendering it'
}

/** Lists the serious and critical accessibility violations that axe finds on the page. */
export async function findA11yViolations(page: Page): Promise<string[]> {
  // The loading indicator has low contrast while it fades in.
  await page.locator('.loading').first().waitFor({ state: 'detached' })
  await page.evaluate(axe.source)
  const results = (await page.evaluate('axe.run({ resultTypes: ["violations"] })')) as AxeResults
  return results.violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`)}`)
}
