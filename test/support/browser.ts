import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import type { AxeResults } from 'axe-core'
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

const AXE_SCRIPT = createRequire(import.meta.url).resolve('axe-core/axe.min.js')
/** A violation has the impact of its rule, so the rules of a lower impact need not run. */
const RUN_AXE = `axe.run({
  resultTypes: ['violations'],
  selectors: false,
  rules: Object.fromEntries(
    axe._audit.rules
      .filter(({ impact }) => impact === 'minor' || impact === 'moderate')
      .map(({ id }) => [id, { enabled: false }]),
  ),
}).then(({ violations }) => violations)`

/** Lists the serious and critical accessibility violations that axe finds on the page. */
export async function findA11yViolations(page: Page): Promise<string[]> {
  // The loading indicator has low contrast while it fades in.
  await page.locator('.loading').first().waitFor({ state: 'detached' })
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(readFileSync(AXE_SCRIPT, 'utf8'))
  const violations = (await page.evaluate(RUN_AXE)) as AxeResults['violations']
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`)}`)
}
