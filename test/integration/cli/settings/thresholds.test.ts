import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { buildReplaceEdit } from '../../../../src/settings/registry.ts'
import { THRESHOLD_EVENT_IDS } from '../../../../src/settings/thresholds/events.ts'
import { thresholdSetting } from '../../../../src/settings/thresholds/schema.ts'
import { readNamedRecords } from '../../../../src/store/settings/read.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

let store: ThresholdStore
beforeAll(async () => {
  store = await startThresholdStore()
})
beforeEach(async () => {
  await store.clear()
  await store.setIntegrations('noc', 'pager')
  await store.setEvaluatedAt(Date.now())
})
afterAll(() => store.stop())

const CPU = 'TCA_CPU_UTILIZATION_UPPER'
const DISK = 'TCA_DISK_UTILIZATION_UPPER_DEFAULT'
const netq = (line: string) => store.netq(line)
const readStored = () => readNamedRecords(store.handle, thresholdSetting)
const show = async (name: string) => JSON.parse((await netq(`show tca tca_id ${name} json`)).out).tca[0]

test('a rule is added, changed, shown and deleted as the guide spells it', async () => {
  const { out } = await netq(`add threshold event_id ${CPU} tca_name cpu threshold 90 channel noc`)
  expect(out).toMatch(/^Saved threshold rule cpu\.\ncpu notifies noc/)
  expect((await netq('set threshold cpu threshold 80')).out).toMatch(/^Saved threshold rule cpu\.\n/)
  expect(JSON.parse((await netq('show threshold cpu json')).out).tca).toMatchObject([
    { name: 'cpu', threshold: 80 },
  ])
  expect(await netq('del threshold cpu')).toEqual({
    status: 0,
    out: 'Deleted threshold rule cpu.\n',
    err: '',
  })
  expect(await netq('del threshold cpu')).toEqual({
    status: 1,
    out: '',
    err: 'Unknown threshold rule cpu. Nothing was changed. To list the rules: netq show threshold\n',
  })
})

test('a rule that follows the filters names the channels that its severity does not reach', async () => {
  const pager = { name: 'oncall', type: 'pagerduty', api_integration_key: 'k' }
  const text = JSON.stringify({ 'notifier-integrations': [pager] })
  await store.handle.redis.hset(store.handle.keys.settings, 'text', text)
  const add = async (options: string) => (await netq(`add threshold event_id ${CPU} ${options}`)).out
  expect(await add('threshold 90')).toContain(`The severity of ${CPU}_1 is too low for oncall.`)
  expect(await add('threshold 90 severity error')).not.toContain('too low')
  expect(await add('threshold 90 channel oncall')).not.toContain('too low')
})

test('a rule is added, shown, changed and deleted with the commands of NetQ', async () => {
  const agent = await store.addAgent('leaf01')
  await agent.send('resources', Date.now(), { cpuPercent: 5, disks: [], services: [] })
  expect(
    await netq(`add tca event_id ${CPU} scope leaf* severity error threshold 90 channel noc,pager`),
  ).toEqual({
    status: 0,
    out: `Saved threshold rule ${CPU}_1.\n${CPU}_1 notifies noc, pager, with severity error.\nIt now matches 1 host: leaf01.\n`,
    err: '',
  })
  expect((await netq(`add tca tca_id ${CPU}_1 recovery 70 duration 5m channel drop pager`)).status).toBe(0)
  const { out, err } = await netq(`show tca tca_id ${CPU}_1`)
  expect(err).toBe('')
  const [, headers, , row] = out.split('\n').map((line) => line.trim().replace(/ +/g, ' '))
  expect(headers).toBe(
    'TCA Name Event Name Scope Severity Channel/s Active Threshold Unit Threshold Type Suppress Until Recovery Duration Matches',
  )
  expect(row).toBe(`${CPU}_1 ${CPU} {"hostname":"leaf*"} error noc True 90 % user_set - 70 5m 1 host`)

  const reply = await netq(
    `add tca tca_id ${CPU}_1 recovery none duration 0s channel drop noc suppress_until 60`,
  )
  expect(reply.out).toContain("has no channel, so the notifier's filters route its alerts")
  const changed = await show(`${CPU}_1`)
  expect(changed).toMatchObject({ recovery: null, duration: 0, channels: [], by: 'alice on 10.0.0.5' })
  expect(changed.suppressUntil).toBeGreaterThan(Date.now() / 1000)
  await netq(`add tca tca_id ${CPU}_1 suppress_until 0 is_active false`)
  expect(await show(`${CPU}_1`)).toMatchObject({ suppressUntil: null, active: false, threshold: 90 })

  expect((await netq(`del tca tca_id ${CPU}_1`)).out).toBe(`Deleted threshold rule ${CPU}_1.\n`)
  expect(await netq(`del tca tca_id ${CPU}_1`)).toMatchObject({ status: 1 })
  expect((await netq(`show tca tca_id ${CPU}_1`)).err).toContain('UNKNOWN: there is no threshold rule')
})

describe('suppress_until', () => {
  const listSilences = async () => JSON.parse((await netq('show silences json')).out).silences

  test('is one silence, which a later one replaces, other changes keep, and 0 ends', async () => {
    await netq(`add tca event_id ${CPU} tca_name cpu threshold 90 suppress_until 3600`)
    await netq('set threshold cpu suppress_until 60')
    await netq('set threshold cpu threshold 80')
    const { suppressUntil } = await show('cpu')
    expect(suppressUntil - Date.now() / 1000).toBeLessThanOrEqual(60)
    expect(await listSilences()).toMatchObject([
      { state: 'active', rule: { rule: 'cpu' }, until: suppressUntil, by: 'alice on 10.0.0.5' },
    ])
    expect(JSON.stringify(await readStored())).not.toContain('suppress')
    await netq('set threshold cpu suppress_until 0')
    expect(await listSilences()).toEqual([])
  })

  test.each([
    ['cpu', 'del threshold cpu'],
    [DISK, `del tca tca_id ${DISK}`],
  ])('of %s ends with `%s`, and that of another rule stays', async (name, command) => {
    await netq(`add tca event_id ${CPU} tca_name cpu threshold 90`)
    await netq(`add tca event_id ${CPU} tca_name other threshold 90 suppress_until 60`)
    await netq(`set threshold ${name} suppress_until 60`)
    expect(await listSilences()).toHaveLength(2)
    expect(await netq(command)).toMatchObject({ status: 0 })
    expect(await listSilences()).toMatchObject([{ rule: { rule: 'other' } }])
  })

  test('is not stored if the rule is refused', async () => {
    await netq(`add tca event_id ${CPU} tca_name cpu threshold 90`)
    const taken = await netq(`add tca event_id ${CPU} tca_name cpu threshold 90 suppress_until 60`)
    expect(taken).toMatchObject({ status: 1, err: expect.stringContaining('already') })
    expect(await netq('set threshold cpu recovery 95 suppress_until 60')).toMatchObject({ status: 1 })
    expect(await listSilences()).toEqual([])
  })
})

test('every event ID makes a rule, and the older spellings stand for the current ones', async () => {
  for (const id of THRESHOLD_EVENT_IDS) {
    const threshold = ['TCA_SENSOR_STATE', 'TCA_DISK_READ_ONLY'].includes(id) ? '' : ' threshold 1.5'
    expect(await netq(`add tca event_id ${id}${threshold}`), id).toMatchObject({ status: 0 })
  }
  await netq("add tca event_id TCA_LINK scope '*','*' threshold 0")
  await netq('add tca event_id tca_hw_if_jabber_errors threshold 0')
  await netq('add tca event_id TCA_DOM_MODULE_TEMPERATURE_ALARM_LOWER tca_name cold threshold -5')
  expect(await show('TCA_LINK_FLAP_UPPER_2')).toMatchObject({ scope: { hostname: '*', ifname: '*' } })
  expect(await show('TCA_HW_IF_JABBER_ERRORS_UPPER_2')).toMatchObject({ threshold: 0, severity: 'warning' })
  expect(await show('cold')).toMatchObject({ threshold: -5, unit: '°C' })
})

test('rules that are added at the same time get different numbers, up to the limit', async () => {
  const add = () => netq(`add tca event_id ${CPU} threshold 1`)
  await Promise.all([add(), add(), add()])
  expect((await readStored()).map(({ name }) => name)).toEqual([1, 2, 3].map((n) => `${CPU}_${n}`))
  for (let count = 3; count < thresholdSetting.maxRecords; count++) await add()
  expect((await add()).err).toContain(`The limit of ${thresholdSetting.maxRecords} threshold rules`)
})

test('a change does not overwrite a concurrent change, or bring back a deleted rule', async () => {
  await netq(`add tca event_id ${CPU} threshold 90`)
  const [old] = await readStored()
  const replace = () =>
    applySettingEdit(store.handle.redis, 1, 'configuration', buildReplaceEdit(thresholdSetting, old!, old))
  await netq(`add tca tca_id ${CPU}_1 threshold 80`)
  expect(await replace()).toMatchObject({ outcome: 'TAKEN' })
  await netq(`del tca tca_id ${CPU}_1`)
  expect(await replace()).toMatchObject({ outcome: 'TAKEN' })
  expect(await readStored()).toEqual([])
})

test('a default rule can be changed, deactivated and reset, but not deleted', async () => {
  expect(await show(DISK)).toMatchObject({ default: true, active: true, threshold: 95 })
  expect((await netq(`del tca tca_id ${DISK}`)).err).toContain('is a default rule and cannot be deleted')
  expect((await netq(`add tca tca_id ${DISK} is_active false threshold 98`)).out).toContain('is not active')
  expect(await show(DISK)).toMatchObject({ default: false, active: false, threshold: 98, recovery: 90 })
  expect((await netq(`del tca tca_id ${DISK}`)).out).toContain('Reset the default rule')
  expect(await show(DISK)).toMatchObject({ default: true, active: true, threshold: 95 })
})

test.each([
  ['event_id TCA_CPU threshold 1', 'include: TCA_CPU_UTILIZATION_UPPER, TCA_SERVICE_CPU_UTILIZATION_UPPER'],
  ['event_id TCA_TCAM_IPV4_ROUTE_UPPER threshold 1', "NVIDIA's switch ASIC"],
  ['event_id TCA_WJH_DROP_AGG_UPPER threshold 1', 'use TCA_RX_DROPS_UPPER'],
  ['event_id TCA_RX_CNP_BUFFER_USAGE_CELLS threshold 1', 'RoCE'],
  ['event_id TCA_BGP_PACKET_QUEUE_LENGTH threshold 1', 'agents do not collect'],
  [`event_id ${CPU}`, 'needs threshold <value>, in %'],
  [`event_id ${CPU} threshold 100`, 'must be below 100%'],
  [`event_id ${CPU} threshold -1`, 'must be at least 0%'],
  ['event_id TCA_BGP_PREFIXES_LOWER threshold 0', 'must be above 0 prefixes'],
  [`event_id ${CPU} threshold 80 recovery 90`, 'cannot be above the threshold, 80%'],
  ['event_id TCA_BGP_PREFIXES_LOWER threshold 80 recovery 70', 'cannot be below the threshold'],
  [`event_id ${CPU} threshold 80 duration 2d`, 'at most 24h'],
  [`event_id ${CPU} threshold 80 scope leaf01,swp1`, 'is <hostname>, with'],
  ['event_id TCA_LINK threshold 1 scope leaf01,', 'is <hostname>,<interface>'],
  ['event_id TCA_LINK threshold 1 scope leaf01,swp1,swp2', 'is <hostname>,<interface>'],
  [`event_id ${CPU} threshold_type vendor_set`, 'has no vendor limit'],
  ['event_id TCA_DOM_RX_POWER_ALARM_LOWER threshold_type vendor_set threshold 1', 'takes no threshold'],
  ['event_id TCA_SENSOR_STATE threshold 1', 'takes no threshold'],
  [`event_id ${CPU} threshold 80 channel noc,slack`, 'Unknown channel slack.'],
  [`event_id ${CPU} threshold 80 tca_name a/b`, 'tca_name must be'],
  [`event_id ${CPU} threshold 80 tca_name ${DISK}`, 'already exists'],
  [`event_id ${CPU} threshold 80 scope ^leaf\\d+`, "a pattern such as 'leaf*'"],
  ['event_id TCA_LINK threshold 1 scope *,swp(1|2)', "a pattern such as 'swp*'"],
  ['event_id TCA_LINK threshold 1 scope *,Ethernet1/1', 'can never match'],
  ['event_id TCA_SERVICE_CPU_UTILIZATION_UPPER threshold 1 scope *,frr.service', "write 'frr'"],
  ['tca_id nothing threshold 1', 'Unknown threshold rule nothing.'],
  [`tca_id ${DISK}`, 'Give an option to change'],
  [`tca_id ${DISK} threshold 80`, 'The recovery value, 90%, cannot be above'],
  [`tca_id ${DISK} channel drop noc`, 'has no channel noc'],
  ['tca_id TCA_DOM_RX_POWER_ALARM_LOWER_DEFAULT threshold_type user_set', 'needs threshold <value>'],
])('add tca %s is refused', async (options, problem) => {
  const { status, err } = await netq(`add tca ${options}`)
  expect(err).toContain(problem)
  expect(err).toContain('Nothing was changed.')
  expect([status, await readStored()]).toEqual([1, []])
})

describe('show tca', () => {
  beforeEach(async () => {
    const leaf = await store.addAgent('leaf01')
    await store.addAgent('spine01')
    await leaf.count(Date.now() - 15_000, { swp1: {}, swp2: {} })
    await leaf.count(Date.now(), { swp1: { rx_bytes: 9 }, swp2: { rx_bytes: 9 } })
  })

  test.each([
    ['TCA_RXBYTES_UPPER scope laef*', 0, 'cannot fire: no host matches laef*.'],
    [
      'TCA_RXBYTES_UPPER scope leaf01,spw1',
      0,
      'cannot fire: no interface with RX traffic data matches spw1.',
    ],
    [
      'TCA_RXBYTES_UPPER scope spine*',
      0,
      'has current interface statistics. On each node, run netq config add stats',
    ],
    ['TCA_RXBYTES_UPPER', 2, 'does not cover 1 host without current interface statistics: spine01.'],
    ['TCA_RX_UTILIZATION_UPPER', 0, 'no interface in its scope has a current value for RX utilization.'],
    ['TCA_DOM_RX_POWER_ALARM_LOWER', 0, 'no host in its scope has current transceiver readings.'],
  ])('explains the missing data of %s', async (rule, matches, warning) => {
    expect((await netq(`add tca event_id ${rule} tca_name mine threshold 1`)).out).toContain(warning)
    expect((await netq('show tca')).err).toContain(warning)
    expect(await show('mine')).toMatchObject({ matches })
  })

  test.each([
    ['laef*', 'leaf*'],
    ['leaf.*', 'leaf*'],
    ['leaf', 'leaf*'],
    ['leaf1', 'leaf01'],
    ['leaf01.example.net', 'leaf01'],
    ['*,SWP1', 'swp1'],
    ['*,swp.*', 'swp*'],
    ['*,swp1-2', 'swp[1-2]'],
  ])('add tca with the scope %s suggests %s', async (scope, glob) => {
    const { out } = await netq(`add tca event_id TCA_RXBYTES_UPPER scope ${scope} threshold 1`)
    expect(out).toContain(`A similar spelling that matches is ${glob}.`)
  })

  test('warns about a deleted channel, but not about default rules without data', async () => {
    await netq('add tca event_id TCA_RXBYTES_UPPER tca_name mine scope leaf01 threshold 1 channel noc,pager')
    expect(await netq('show tca')).toMatchObject({ err: '', out: expect.stringContaining('no data') })
    await store.setIntegrations('noc')
    expect((await netq('show tca')).err).toContain('NO CHANNEL: mine cannot notify pager')
  })

  test('warns if nothing evaluates the rules', async () => {
    await store.setEvaluatedAt(Date.now() - 60_000)
    expect((await netq('show tca')).err).toMatch(/^NOT EVALUATED: /)
  })

  test('with a hostname lists the rules that cover the host', async () => {
    await netq('add tca event_id TCA_RXBYTES_UPPER tca_name mine scope leaf* threshold 1')
    expect((await netq('leaf01 show tca')).out).toContain('mine')
    expect((await netq('spine01 show tca')).out).not.toContain('mine')
  })
})
