import { expect, test } from 'vitest'
import { serializeSections } from '../../../../src/notifier/store/settings-sync.ts'
import { pagerDutySeverityMigration } from '../../../../src/store/migrations/pagerduty-severity.ts'

const PAGER = { name: 'pd', type: 'pagerduty', api_integration_key: 'k', url: 'https://pd.example.net/' }
const CHAT = { name: 'chat', type: 'slack', webhook: 'https://chat.example.net/' }
const ERRORS = { ...PAGER, name: 'errors', severity: 'ERROR' }
const RULE = { name: 'busy', severity: 'INFO', channels: [] }
const REST = { name: 'default', rule: null, output: ['all'] }

function migrate(channels: object[], filters?: object[], rule: object = RULE) {
  const text = serializeSections({ 'notifier-integrations': channels, 'notifier-filters': filters })
  const { settings, thresholds } = pagerDutySeverityMigration.migrate({
    settings: { version: '3', text },
    thresholds: { busy: JSON.stringify(rule) },
  })
  return { text: settings.text, rule: JSON.parse(thresholds.busy) }
}

test('only a PagerDuty channel without a severity gets WARNING, in the form that netq.yml is compared in', () => {
  const everything = { ...PAGER, name: 'everything', severity: 'info' }
  expect(migrate([PAGER, CHAT, ERRORS, everything]).text).toBe(
    serializeSections({
      'notifier-integrations': [{ ...PAGER, severity: 'WARNING' }, CHAT, ERRORS, everything],
    }),
  )
})

test('a store without channels is unchanged', () => {
  const hashes = { settings: {}, thresholds: { busy: JSON.stringify(RULE) } }
  expect(pagerDutySeverityMigration.migrate(hashes)).toEqual(hashes)
})

test.each([
  ['without filters', undefined],
  ['through the default filter', [{ rule: { hostname: 'lab.*' }, output: ['None'] }, REST]],
  ['for some hosts', [{ rule: { hostname: 'spine.*', type: 'Al.*' }, output: ['pd'] }]],
  ['after a filter that continues', [{ output: ['chat'], terminate_on_match: false }, REST]],
  ['after a filter for errors', [{ rule: { severity: 'error' }, output: ['errors'] }, REST]],
])('an INFO rule that reaches PagerDuty %s becomes WARNING', (_, filters) => {
  expect(migrate([PAGER, CHAT, ERRORS], filters).rule).toEqual({ ...RULE, severity: 'WARNING' })
})

test.each([
  ['takes the warnings elsewhere', [{ rule: { severity: 'warning' }, output: ['errors'] }, REST]],
  ['selects exactly INFO', [{ rule: { severity: '(INFO)' }, output: ['ALL'] }]],
])('it names its channels instead if a filter %s', (_, filters) => {
  expect(migrate([CHAT, PAGER, ERRORS], filters).rule).toEqual({ ...RULE, channels: ['pd', 'chat'] })
})

test.each([
  ['an earlier filter takes it', [{ output: ['chat'] }, REST]],
  ['a filter drops it', [{ rule: { severity: '(INFO)' }, output: ['None'] }, REST]],
  ['PagerDuty gets only critical alerts', [{ rule: { severity: 'CRITICAL' }, output: ['pd'] }]],
  ['PagerDuty gets only events', [{ rule: { type: 'BgpSession' }, output: ['pd'] }]],
])('an INFO rule is unchanged if %s', (_, filters) => {
  expect(migrate([PAGER, CHAT], filters).rule).toEqual(RULE)
})

test.each([
  [{ channels: ['pd'] }, 'INFO'],
  [{ channels: ['chat'] }, 'INFO'],
  [{ channels: ['deleted'] }, 'WARNING'],
  [{ severity: 'ERROR' }, 'ERROR'],
])('a rule with %j has the severity %s', (keys, severity) => {
  expect(migrate([PAGER, CHAT], undefined, { ...RULE, ...keys }).rule).toEqual({ ...RULE, ...keys, severity })
})
