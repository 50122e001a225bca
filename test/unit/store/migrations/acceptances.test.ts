import { expect, test } from 'vitest'
import { acceptanceSetting } from '../../../../src/settings/acceptances/schema.ts'
import { acceptanceMigration } from '../../../../src/store/migrations/acceptances.ts'

const toHash = (records: object, prefix = '') =>
  Object.fromEntries(Object.entries(records).map(([key, value]) => [prefix + key, JSON.stringify(value)]))

test('suppressions and accepted alerts become valid acceptances, whose names do not collide', () => {
  const member = { alertId: '3', isAccepted: true, detectedAt: 4, condition: { message: 'swp1 is down' } }
  const { suppressions, acceptances } = acceptanceMigration.migrate({
    acceptances: {},
    suppressions: toHash({
      'alert-3': { name: 'alert-3', created: 1, by: 'alice', check: 'bgp', about: 'swp3*', until: 9 },
    }),
    'alert-conditions': toHash({
      accepted: member,
      cleared: { ...member, alertId: '4', clearedAt: 5 },
      firing: { ...member, alertId: '6', isAccepted: undefined },
    }),
    observed: toHash(
      {
        'alert 5': { state: 'firing', firedAt: 6, summary: 'MTU' },
        'alert-ack 5': { user: 'bob', time: 7, comment: 'fine', isAcceptance: true },
        'alert 6': { state: 'firing' },
        'alert-ack 6': { user: 'bob', time: 7 },
      },
      'cluster\tcluster\t',
    ),
  })
  expect(suppressions).toEqual({})
  expect(Object.values(acceptances).map((text) => acceptanceSetting.schema.parse(JSON.parse(text)))).toEqual([
    {
      name: 'alert-3',
      created: 1,
      by: 'alice',
      until: 9,
      selector: { kind: 'pattern', check: 'bgp', about: 'swp3*' },
    },
    {
      name: 'alert-3.2',
      created: 4,
      by: 'unknown',
      selector: { kind: 'alert', id: '3', summary: 'swp1 is down' },
    },
    {
      name: 'alert-5',
      created: 7,
      by: 'bob',
      comment: 'fine',
      selector: { kind: 'alert', id: '5', firedAt: 6, summary: 'MTU' },
    },
  ])
})

test.each([
  ['x', []],
  ['deleted', []],
  ['alert-12', []],
  ['alert-12.2', ['alert-12.2']],
])('an alert that a new notifier has closed under %s adds the acceptances %j', (acceptedBy, added) => {
  const suppression = { created: 1, by: 'alice', check: 'bgp', until: 9 }
  const { acceptances } = acceptanceMigration.migrate({
    acceptances: {},
    suppressions: toHash({ x: suppression, 'alert-12': suppression }),
    'alert-conditions': toHash({ one: { alertId: '12', isAccepted: true, acceptedBy, condition: {} } }),
    observed: {},
  })
  expect(Object.keys(acceptances)).toEqual(['x', 'alert-12', ...added])
})
