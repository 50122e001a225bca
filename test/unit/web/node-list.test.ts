import { expect, test } from 'vitest'
import { omitsNodes } from '../../../web/pages/nodes/node-health.ts'
import { buildNodeRows, parseSortOrder, searchRows, sortRows } from '../../../web/pages/nodes/node-rows.ts'

const toNode = (hostname, overrides = {}) => ({
  hostname,
  status: 'Fresh',
  problems: [],
  role: null,
  addresses: [],
  labels: {},
  asking: null,
  ...overrides,
})
const NODES = [
  toNode('bare', { problems: [{ level: 'hint', title: 'No time daemon' }] }),
  toNode('leaf01', { role: 'border', labels: { role: 'border' }, addresses: [{ address: '10.0.0.11' }] }),
  toNode('new', { asking: {}, problems: [{ level: 'warning', title: 'Waits for approval' }] }),
  toNode('server01'),
  toNode('spine01', { os: 'Cumulus Linux' }),
]
const ALERT = {
  severity: 'CRITICAL',
  hostname: 'spine01',
  culprit: 'spine01',
  conditions: [],
  affected: ['server01'],
}
const TIERS = ['leaf01', 'spine01'].map((hostname, i) => ({ hostname, tier: i + 1 }))
const rows = buildNodeRows(NODES, [ALERT], TIERS, 'complete')
const listNames = (some) => some.map(({ hostname }) => hostname)

test('requests come first, then the culprit, then its victims; a hint is no problem', () => {
  expect(
    sortRows(rows, parseSortOrder('constructor')).map((row) => `${row.hostname} ${row.health.label}`),
  ).toEqual([
    'new Waits for approval',
    'spine01 Fault',
    'server01 Affected',
    'bare Healthy',
    'leaf01 Healthy',
  ])
})

test('the node of an alert without a culprit is not blamed', () => {
  const found = buildNodeRows(NODES, [{ ...ALERT, culprit: null }], [], 'complete')
  expect(found.at(-1).health.label).toBe('Affected')
})

test('an alert omits nodes if it leaves out victims, or conditions other than details', () => {
  const alerts = [
    { omittedConditions: 9, conditions: [{ detail: true }] },
    { omittedConditions: 9, conditions: [{ detail: false }] },
    { affectedCount: 2 },
    { affectedCount: 2, losses: [{ from: null, to: ['server01', 'server02'] }] },
  ]
  expect(alerts.map((fields) => omitsNodes({ ...ALERT, ...fields }))).toEqual([false, true, true, false])
})

test.for(['past', 'unevaluated', 'truncated', 'stale'])('no node is good on %s evidence', (evidence) => {
  expect(buildNodeRows(NODES, [], [], evidence).map(({ health }) => health.level)).not.toContain('good')
})

test('the label wins over the cabling, and nodes without a role sort last', () => {
  const roles = sortRows(rows, parseSortOrder('-role')).map(({ role, isRoleInferred }) => [
    role,
    isRoleInferred,
  ])
  expect(roles.slice(0, 3)).toEqual([
    ['spine', true],
    ['border', false],
    [null, false],
  ])
})

test('the search takes words or a label selector', () => {
  const searches = ['10.0.0.11', ' cumulus SPINE ', 'role=bord*', 'role=', '(']
  expect(searches.map((find) => listNames(searchRows(rows, find)))).toEqual([
    ['leaf01'],
    ['spine01'],
    ['leaf01'],
    [],
    [],
  ])
})
