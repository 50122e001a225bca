import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { findA11yViolations, needsBrowser } from '../../support/browser.ts'
import { TestConsoles, toConsoleUrl } from '../../support/console.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { click, findSetupMark, submitSetting } from '../../support/settings-form.ts'

const consoles = new TestConsoles(1)

beforeEach(needsBrowser)
beforeAll(() => consoles.start())
afterAll(() => consoles.end())

const exportJson = async () => JSON.parse((await consoles.cluster.netq('ts01', 'export', 'json')).out)

const openSettings = (user?) =>
  consoles.openLoggedIn(consoles.cluster.servers[0], { user, path: '/settings' })

it('writes every kind of object through the forms that the schema describes', async () => {
  const { page, errors } = await openSettings()
  for (const [tab, button, fields] of [
    ['Monitoring', 'Edit Passive loss detection', { '': 'off' }],
    ['Limits', 'Edit Nodes in the cluster', { '': '77' }],
    ['Limits', 'Add limit for one table', { name: 'history-days:route', '': '7' }],
    ['Delivery', 'Edit Log level', { '': 'debug' }],
    [
      'SNMP profiles',
      'Add profile',
      { name: 'acme', match: '1.3.6.1.4.1.9', cpu: '[{"percent": "1.3.6.1.4.1.9.1"}]' },
    ],
    ['Labels', 'Add labels', { name: 'leaf01', '': 'role=leaf site=ams' }],
    ['Intent', 'Add rule', { name: 'db', from: 'role=leaf, web*', reach: '10.0.0.9', port: '5432' }],
    ['Credentials', 'Add credential', { name: 'lab', community: 'sesame' }],
    ['Devices', 'Add device', { name: 'sw1', address: '127.0.0.1', port: '16101', credential: 'lab' }],
    ['Filters', 'Add filter', { name: '<b>fans', 'rule.type': 'Fan', output: 'None' }],
    [
      'Thresholds',
      'Add threshold',
      { name: 'busy', event: 'TCA_CPU_UTILIZATION_UPPER', threshold: '90', active: false },
    ],
    ['Suppressions', 'Add suppression', { name: 'spare', check: 'interfaces', about: 'swp3*' }],
    [
      'Validations',
      'Add validation',
      { name: 'web', every: '5m', 'trace.to': '10.0.0.9', 'trace.from': 'leaf01', 'trace.port': '443' },
    ],
    ['Blueprint', 'Add cable', { name: 'leaf01:swp51', '': 'spine01:swp1' }],
  ]) {
    await submitSetting(page, tab, button, fields)
    await page.getByText(/^(Added|Saved) /).waitFor()
  }
  expect(await exportJson()).toMatchObject({
    settings: { 'passive-loss': 'off' },
    limits: { hosts: 77, 'history-days:route': 7 },
    notifier: { log_level: 'debug' },
    profiles: { acme: { cpu: [{ percent: '1.3.6.1.4.1.9.1' }] } },
    labels: { leaf01: { role: 'leaf', site: 'ams' } },
    intent: { db: { from: ['role=leaf', 'web*'], port: '5432' } },
    devices: { sw1: { port: 16101 } },
    filters: [{ name: '<b>fans', rule: { type: 'Fan' } }, { name: 'default' }],
    thresholds: { busy: { threshold: 90, active: false } },
    suppressions: { spare: { check: 'interfaces', about: 'swp3*' } },
    validations: { web: { every: '5m', trace: { to: '10.0.0.9', from: 'leaf01', port: 443 } } },
    blueprint: { 'leaf01:swp51': 'spine01:swp1' },
  })
  await page.getByRole('link', { name: 'Thresholds', exact: true }).click()
  await click(page, 'Delete busy')
  await click(page, 'Delete')
  await page.getByText('Deleted threshold busy.').waitFor()
  expect(errors).toEqual([])
})

it('adds a Slack channel from the setup, and shows an error beside its field', async () => {
  const { page, errors } = await openSettings()
  await findSetupMark(page, 'Get notified', 'Not done').waitFor()
  await click(page, 'Add a Slack channel')
  const url = page.getByRole('dialog').getByLabel('URL')
  await url.fill('hooks')
  await click(page, 'Save')
  await expect.poll(() => url.getAttribute('aria-invalid')).toBe('true')
  const [errorId] = (await url.getAttribute('aria-describedby')).split(' ')
  expect(await page.locator(`#${errorId}`).textContent()).toMatch(/^"Webhook URL" must be an https/)
  expect(await url.inputValue()).toBe('hooks')
  expect(await page.getByLabel('Trusted CAs').isVisible()).toBe(false)
  expect(await findA11yViolations(page)).toEqual([])
  await url.fill('http://127.0.0.1:9/')
  await click(page, 'Save')
  await page.getByText('Slack, for INFO and above.').waitFor()
  expect(await findA11yViolations(page)).toEqual([])

  await page.getByRole('link', { name: 'Setup' }).click()
  await findSetupMark(page, 'Get notified', 'Done').waitFor()
  await click(page, 'Add a Slack channel')
  expect(await page.getByRole('dialog').getByLabel('Name').inputValue()).toBe('slack-2')
  await click(page, 'Cancel')
  await submitSetting(page, 'Channels', 'Edit slack', { tag: '@netops' })
  await click(page, 'Delete slack')
  await click(page, 'Delete')
  await page.getByText('Deleted channel slack.').waitFor()
  expect(errors).toEqual([])
})

it('adds and tests a channel, keeps its secrets, and wants them again for a new URL', async () => {
  const receiver = new WebhookReceiver()
  await receiver.start()
  onTestFinished(() => receiver.stop())
  const { page } = await openSettings()
  await submitSetting(page, 'Channels', 'Add channel', {
    name: 'hook',
    type: 'webhook',
    url: receiver.url,
    secret: SECRET,
  })
  await submitSetting(page, 'Channels', 'Edit hook', { severity: 'ERROR' })
  await page.getByText('Webhook, for ERROR and above.').waitFor()
  await click(page, 'Test hook')
  await click(page, 'Send a test to hook')
  await page.getByText('Done', { exact: true }).waitFor()
  await click(page, 'Close')
  expect([receiver.events.length, receiver.badSignatures]).toEqual([1, 0])
  await submitSetting(page, 'Channels', 'Edit hook', { url: 'http://127.0.0.1:9/' })
  await page.getByText('give all of its secrets again').waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  expect(await (await page.request.get('/console/configuration')).text()).not.toContain(SECRET)
})

it('loads the settings again by itself after a failure', async () => {
  const { page } = await openSettings()
  for (const path of ['**/console/configuration', '**/console/configuration/schema'])
    await page.route(path, (route) => route.abort())
  await page.reload()
  await page.getByText('The settings could not be loaded.').waitFor()
  await page.unrouteAll()
  await page.getByText(/steps are done/).waitFor()
})

it('gives a reader neither the settings nor a way to change them', async () => {
  const { page } = await openSettings('nobody')
  await page.getByText('Only administrators').waitFor()
  const headers = { origin: toConsoleUrl(consoles.cluster.servers[0]) }
  const data = { do: 'set', what: 'settings', name: 'probes', value: 'on' }
  expect((await page.request.get('/console/configuration')).status()).toBe(403)
  expect((await page.request.post('/console/configuration', { headers, data })).status()).toBe(403)
  expect((await exportJson()).settings.probes).toBe('off')
})

it('lists the steps that set up a new server', async () => {
  const { page, errors } = await openSettings()
  await findSetupMark(page, 'Learn flows', 'Not done').waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  expect((await consoles.cluster.netq('ts01', 'show', 'enrollment')).out).toContain('(open)')
  expect(errors).toEqual([])
})

it('offers flow learning with the install line, and takes no for an answer', async () => {
  const { page } = await openSettings()
  const form = page.locator('form')
  const openForm = () =>
    page.locator('.settings-list').getByRole('button', { name: 'Create the install line' }).click()
  const submit = async () => {
    await form.getByRole('button', { name: 'Create the install line' }).click()
    await form.locator('.steps[aria-busy="false"]').waitFor()
    await click(page, 'Close')
  }
  await openForm()
  await form.getByText('netq set enrollment token').waitFor()
  await form.getByLabel('Learn flows').uncheck()
  await submit()
  expect((await exportJson()).settings['flow-learning']).toBe('off')
  expect((await consoles.cluster.netq('ts01', 'show', 'enrollment')).out).toContain('(token)')
  await openForm()
  await form.getByText('netq set flow-learning on').waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  await submit()
  expect((await exportJson()).settings['flow-learning']).toBe('on')
})
