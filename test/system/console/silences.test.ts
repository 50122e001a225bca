import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { sensorsTable } from '../../../src/tables/host/sensors.ts'
import { addressTable } from '../../../src/tables/l3/address.ts'
import { findA11yViolations, needsBrowser } from '../../support/browser.ts'
import { TestConsoles } from '../../support/console.ts'
import { until } from '../../support/until.ts'

const FAILED_PSU = { type: 'psu', name: 'psu1', state: 'bad' }
const consoles = new TestConsoles(1)

beforeEach(needsBrowser)
beforeAll(() => consoles.start())
afterAll(() => consoles.end())

it('silences a node from its alert, marks it on the map, and ends the silence on its page', async () => {
  const master = await consoles.cluster.master()
  const netq = async (line: string) => (await consoles.cluster.netq(master.name, ...line.split(' '))).out
  await master.services.start('netq-notifier')
  consoles.startAgent('leaf01', sensorsTable, [FAILED_PSU])
  for (const host of ['leaf02', 'leaf03']) consoles.startAgent(host, sensorsTable, [])
  await netq('add tca event_id TCA_SENSOR_STATE scope leaf01 severity error')
  const listAlerts = async () => JSON.parse(await netq('leaf01 show alerts firing json')).alerts
  await until('an alert fires', async () => (await listAlerts()).length > 0)
  const [{ id }] = await listAlerts()
  const { page, errors } = await consoles.openLoggedIn(master, { path: `/alerts/${id}` })
  await page.getByRole('button', { name: 'Silence leaf01' }).click()
  const panel = page.getByRole('region', { name: 'Silences' })
  await panel.getByLabel('Comment').fill('<b>new PSU</b>')
  await panel.getByRole('button', { name: 'Silence a host' }).click()
  await panel.getByText('by root: <b>new PSU</b>').waitFor()
  expect(await findA11yViolations(page)).toEqual([])

  await netq('silence leaf02 interface swp1 for 1h')
  await netq('silence leaf* from 2099-01-15T22:00Z for 1h')
  await page.goto('/topology')
  await page.getByText('partly silenced').waitFor()
  expect(await page.locator('.silence-mark').allTextContents()).toEqual(['silenced', 'partly silenced'])

  await page.goto('/node?hostname=leaf01')
  await panel.getByText('Will be silenced from 2099-01-15').waitFor()
  await panel.getByRole('button', { name: 'End silence' }).first().click()
  await panel.getByRole('button', { name: 'End silence-1' }).click()
  await panel.getByText('new PSU').waitFor({ state: 'detached' })
  expect(JSON.parse(await netq('leaf01 show silences json')).silences).toMatchObject([{ state: 'scheduled' }])
  expect(errors).toEqual([])
})

it('lists an acceptance beside the silence of a rule, counts both, and undoes them', async () => {
  const master = await consoles.cluster.master()
  const netq = async (line: string) => (await consoles.cluster.netq(master.name, ...line.split(' '))).out
  await master.services.start('netq-notifier')
  const countInEffect = async () => JSON.parse(await netq('status json')).inEffect
  const before = await countInEffect()
  consoles.startAgent('spine01', sensorsTable, [FAILED_PSU])
  await netq(
    'add tca event_id TCA_SENSOR_STATE tca_name psu scope spine01 severity error suppress_until 3600',
  )
  // The check of the sensors raises an alert of its own.
  const listAlerts = async () =>
    JSON.parse(await netq('spine01 show alerts firing json')).alerts.filter(
      ({ conditions }) => conditions[0].name === 'psu',
    )
  await until('the breach is a silenced alert', async () => (await listAlerts())[0]?.silenced === true)
  const [{ id }] = await listAlerts()
  const { page, errors } = await consoles.openLoggedIn(master, { path: `/alerts/${id}` })
  await page.getByRole('button', { name: 'Accept and close' }).click()
  const accepting = page.getByRole('region', { name: `Accept alert ${id}` })
  await accepting.getByLabel('Duration').fill('2d')
  await accepting.getByLabel('Reason').fill('PSU on order')
  await accepting.getByRole('button', { name: `Accept alert ${id}` }).click()
  await accepting.getByText('Done', { exact: true }).waitFor()
  expect(await countInEffect()).toEqual({ ...before, silences: before.silences + 1, acceptances: 1 })

  await page.goto('/overview')
  const counts = page.getByRole('list', { name: 'In effect' })
  await counts.getByText('netq show silences').waitFor()
  await counts.getByRole('link', { name: '1 acceptance' }).click()
  const acceptances = page.getByRole('region', { name: 'Acceptances' })
  await acceptances.getByText(/until .* by root.*PSU on order/).waitFor()
  const silences = page.getByRole('region', { name: 'Silences' })
  const ofRule = silences.locator('.silence', { hasText: 'rule: psu' })
  await ofRule.waitFor()
  expect(await findA11yViolations(page)).toEqual([])

  await acceptances.getByRole('button', { name: 'Undo', exact: true }).click()
  await acceptances.getByRole('button', { name: `Undo alert-${id}` }).click()
  await acceptances.getByText('None').waitFor()
  await ofRule.getByRole('button', { name: 'End silence' }).click()
  await silences.getByRole('button', { name: /^End silence-/ }).click()
  await ofRule.waitFor({ state: 'detached' })
  expect(await countInEffect()).toEqual(before)
  expect(JSON.parse(await netq('show threshold psu json')).tca).toMatchObject([{ suppressUntil: null }])
  await until('the breach is sent', async () => (await listAlerts())[0]?.silenced === false)
  expect(errors).toEqual([])
})

it('approves a new node from the list, silences it in one click, and undoes that', async () => {
  const master = await consoles.cluster.master()
  const netq = async (line: string) => (await consoles.cluster.netq(master.name, ...line.split(' '))).out
  await netq('set enrollment approve')
  consoles.startAgent('edge07', addressTable, [
    { address: '10.0.0.17/32', interface: 'lo', vrf: 'default' },
    { address: '10.1.0.1/24', interface: 'vlan10', vrf: 'default' },
  ])
  const { page, errors } = await consoles.openLoggedIn(master)
  await page.getByRole('link', { name: '1 node waits for approval' }).click()
  await page.getByRole('row', { name: 'edge07' }).getByRole('button', { name: 'Approve' }).click()
  const [{ fingerprint }] = JSON.parse(await netq('show enrollment json')).asking
  const form = page.getByRole('region', { name: 'Approve edge07' })
  await form.getByText(`accept agent edge07 fingerprint ${fingerprint}`).waitFor()
  await form.getByRole('button', { name: 'Approve edge07' }).click()
  await page.getByRole('link', { name: 'edge07' }).click()
  await page.getByText('10.0.0.17').waitFor()
  expect(await netq('show node-summary')).toMatch(/^edge07 +Fresh +10.0.0.17 +-/m)

  const listSilences = async () => JSON.parse(await netq('edge07 show silences json')).silences
  await page.getByRole('button', { name: 'Silence for 1 hour' }).click()
  await page.getByText('Silenced edge07 until').waitFor()
  const [{ until: end }] = await listSilences()
  expect((1000 * end - Date.now()) / 3_600_000).toBeCloseTo(1, 1)
  await page.getByRole('button', { name: 'Undo' }).click()
  await page.getByRole('button', { name: 'Silence for 1 hour' }).waitFor()
  expect(await listSilences()).toEqual([])
  expect(errors).toEqual([])
})
