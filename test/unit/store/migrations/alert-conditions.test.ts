import { expect, test } from 'vitest'
import { CheckConditions } from '../../../../src/alerts/checks/check-conditions.ts'
import { parseOutageRows } from '../../../../src/protocol/outages/outage-rows.ts'
import { migrateAlertMember } from '../../../../src/store/migrations/alert-conditions.ts'

const migrate = (member: object) => JSON.parse(migrateAlertMember(JSON.stringify(member)))
const load = (condition: object) => migrate({ alertId: '1', condition }).condition

const DUPLICATE = {
  key: 'addresses\tDuplicates\tleaf01\t10.0.0.1/32 default lo',
  source: 'check',
  scope: 'session',
  hostname: 'leaf01',
  message: 'leaf01 10.0.0.1/32 lo: duplicate address: also on leaf02 lo',
}
const ITEM = { testId: 'addresses\tDuplicates', hostname: 'leaf01', subject: '10.0.0.1/32 default lo' }

/** Returns true if a new master resolves the condition, which it does not see while a host is silent. */
function isClearedWithout(silent: string, stored: object): boolean {
  const condition = load(stored)
  const id = ITEM.testId
  const conditions = new CheckConditions([condition])
  const report = { id, conditions: [], unknownHosts: [silent], undecided: [], isPartial: false }
  const tests = [{ id, check: 'addresses', test: 'Duplicates' }]
  conditions.update({ tests, reports: [report], results: [], hasMore: false })
  return conditions.isCleared(condition)
}

test('a condition of 0.3.0 stays open while a node in its message is silent', () => {
  expect(load(DUPLICATE).item).toEqual(ITEM)
  expect(['leaf02', 'leaf03'].map((silent) => isClearedWithout(silent, DUPLICATE))).toEqual([false, true])
})

test('the message of a current condition has no effect', () => {
  const current = { ...DUPLICATE, item: ITEM, namedNodes: ['leaf03'] }
  const silent = ['leaf02', 'address', 'leaf03']
  expect(silent.map((hostname) => isClearedWithout(hostname, current))).toEqual([true, true, false])
})

test('a part of a gap of 0.3.0 has the item of the whole', () => {
  const partOf = 'reachability\tExpected Routes\t\t10.1.0.0/24'
  const { item } = load({ ...DUPLICATE, key: `${partOf}\tleaf01`, diagnosis: { kind: 'prefix-gap', partOf } })
  expect(item).toEqual({ testId: 'reachability\tExpected Routes', hostname: '', subject: '10.1.0.0/24' })
})

test("a threshold's condition of 0.3.0 has its rule and object", () => {
  const { breach } = load({ key: 'hot/TCA_SENSOR_TEMPERATURE_UPPER leaf01 CPU 1', source: 'threshold' })
  expect(breach).toEqual({ ruleId: 'hot/TCA_SENSOR_TEMPERATURE_UPPER', label: 'CPU 1' })
})

test.for([
  ['session-down', 'red fd00::1', { session: { vrf: 'red', neighbor: 'fd00::1' } }],
  ['daemon', 'lldpd mgmt', { isLldp: true }],
  ['daemon', 'bgpd default', {}],
  ['drop', 'vtep-address-missing 10', { isVtepMissing: true }],
] as const)('a %s of 0.3.0 has the facts of its object %s', ([kind, object, facts]) => {
  expect(load({ source: 'event', diagnosis: { kind, object } }).diagnosis).toEqual({ kind, object, ...facts })
})

test('an accepted member gets its alert back, whichever release has stored it', () => {
  const accepted = { alertId: '7', isAccepted: true, condition: { source: 'event' } }
  expect(migrate({ alertId: '', acceptedIn: '7', condition: accepted.condition })).toEqual(accepted)
  expect(migrate(accepted)).toEqual(accepted)
})

test('only an outage of 0.3.0 has its nodes in its title', () => {
  const outage = { title: 'leaf01 swp51 to spine01 swp1 is down' }
  const listNodes = (row: object) =>
    parseOutageRows([['outage a', JSON.stringify(row)]]).outages.get('a').namedNodes
  expect(listNodes(outage)).toContain('spine01')
  expect(listNodes({ ...outage, namedNodes: [] })).toEqual([])
})
