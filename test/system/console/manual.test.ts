import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { openBlankPage, openBrowser } from '../../../lab/util/browser.ts'
import { GUIDES_BY_PAGE, QUERIES_BY_GUIDE } from '../../../web/lib/help.ts'
import { needsBrowser } from '../../support/browser.ts'
import { SyntheticConsole, SyntheticFabric } from './synthetic-console.ts'

const directory = join(import.meta.dirname, '../../../dist/docs')
const readText = (name: string) => String(gunzipSync(readFileSync(join(directory, `${name}.gz`))))
const listPages = () => globSync('**/*.html.gz', { cwd: directory }).map((name) => name.slice(0, -3))

/** An operator's words, and the page that must be among the first three results. */
const SEARCHES = {
  'cannot reach': 'tasks/cannot-reach',
  reboot: 'tasks/reboot-a-switch',
  'last night': 'tasks/was-it-the-network',
  snmp: 'tasks/add-a-switch',
  pagerduty: 'guides/notifications',
  sso: 'operations/sso',
}

/** The same for words whose page must be the first result. */
const FIRST_RESULTS = {
  install: 'install',
  'add a host': 'first-network',
  'bgp down': 'guides/routing-protocols',
  acl: 'guides/trace',
  ubuntu: 'install',
}

let synthetic: SyntheticConsole

beforeAll(async () => {
  synthetic = new SyntheticConsole()
  new SyntheticFabric(synthetic.fixture, { spines: 1, leaves: 1, servers: 1, exits: 0 })
  await synthetic.start()
})
afterAll(() => synthetic.close())

it('serves the target and anchor of every link, image, script and help link', async () => {
  const base = `${synthetic.address}/docs/`
  const links = new Map<string, string>()
  for (const target of [...Object.values(GUIDES_BY_PAGE), ...Object.keys(QUERIES_BY_GUIDE)])
    links.set(base + target, 'the console')
  for (const page of listPages())
    for (const [, tag, target] of readText(page).matchAll(/<(\w+)\b[^>]*? (?:href|src)="([^"]*)"/g))
      if (tag !== 'a' || !/^(https?|mailto):/.test(target!))
        links.set(new URL(target!, base + page).href, page)
  expect(links.size).toBeGreaterThan(1000)

  const broken: string[] = []
  for (const [url, uses] of Map.groupBy(links, ([link]) => link.split('#')[0]!)) {
    // This also reports a resource on another host, without requesting it.
    const response = url.startsWith(base) ? await fetch(url) : undefined
    const body = await response?.text()
    for (const [link, page] of uses) {
      const anchor = decodeURIComponent(new URL(link).hash.slice(1))
      if (!response?.ok || (anchor !== '' && !body!.includes(` id="${anchor}"`)))
        broken.push(`${page}: ${link}`)
    }
  }
  expect(broken).toEqual([])
})

it('shows source files as paths, offers downloads, and includes the licenses', () => {
  expect(readText('security.html')).toContain('<code>test/cluster/server/anonymous-access.test.ts</code>')
  expect(readText('guides/prometheus.html')).toContain('href="/docs/prometheus/netq-rules.yml" download')
  expect(readText('licences.txt')).not.toMatch(/: MIT\n\n\n/)
  for (const name of ['vitepress', 'vue', 'minisearch'])
    expect(readText('licences.txt')).toMatch(new RegExp(`^${name} \\d.*\\n\\n.*(MIT|Copyright)`, 'm'))
})

it('opens from the console, and has search and a dark mode under its security policy', async () => {
  needsBrowser()
  const browser = await openBrowser(join(synthetic.directory, 'browser'))
  onTestFinished(() => browser.close())
  const { page, errors } = await openBlankPage(browser, synthetic.address)
  const origins = new Set<string>()
  page.context().on('request', (request) => origins.add(new URL(request.url()).origin))
  await page.goto('/validation/mtu')
  const [manual] = await Promise.all([
    page.waitForEvent('popup'),
    page.getByRole('link', { name: 'Help' }).click(),
  ])
  await manual.waitForURL('/docs/guides/built-in-checks#mtu')
  await manual.close()

  // This page reports its errors from the start.
  await page.goto('/docs/guides/built-in-checks#mtu')
  // The switch gets its title when the page's script has started.
  await page.getByTitle('Switch to dark theme').first().click()
  await page.locator('html.dark').waitFor()
  await page.reload()
  await page.getByTitle('Switch to light theme').first().waitFor()

  await page.getByRole('button', { name: 'Search' }).click()
  const listResults = () =>
    page
      .locator('a.result')
      .evaluateAll((all) => all.slice(0, 3).map((a) => a.getAttribute('href')!.split('#')[0]))
  const search = async (words: string) => {
    await page.getByRole('searchbox').fill('')
    await expect.poll(listResults).toEqual([])
    await page.getByRole('searchbox').fill(words)
  }
  for (const [words, expected] of Object.entries(FIRST_RESULTS)) {
    await search(words)
    await expect.poll(async () => (await listResults())[0], { message: words }).toBe(`/docs/${expected}`)
  }
  for (const [words, expected] of Object.entries(SEARCHES)) {
    await search(words)
    await expect.poll(listResults, { message: words }).toContain(`/docs/${expected}`)
  }
  await page.locator('a.result[href*="operations/sso"]').first().click()
  await page.getByRole('heading', { level: 1, name: 'Single sign-on' }).waitFor()
  expect(errors).toEqual([])
  expect([...origins]).toEqual([synthetic.address])
})
