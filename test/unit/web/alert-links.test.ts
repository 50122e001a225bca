import { expect, test } from 'vitest'
import { checkNames } from '../../../src/protocol/query/check-specs.ts'
import { EVENT_TYPES } from '../../../src/tables/core/table.ts'
import { findConditionCheck, listAlertLinks } from '../../../web/pages/alerts/alert-links.ts'
import { createAlert, createCondition } from '../../support/api-alerts.ts'

const listUrls = (overrides: Parameters<typeof createAlert>[0]) =>
  listAlertLinks(createAlert(overrides)).map(({ path, params }) =>
    [path, ...Object.values(params)].join(' ').trim(),
  )

test('links to the checks, the ports of the cause first, the topology, a trace and the onset', () => {
  const examplePath = { from: 'leaf02', to: '10.0.0.5', vrf: 'red' }
  const conditions = [
    createCondition({ hostname: 'spine01', interface: 'swp1' }),
    createCondition(),
    createCondition({ source: 'event', name: 'BgpSession', scope: 'session' }),
    createCondition({ name: 'reachability', scope: 'path', interface: null, examplePath }),
  ]
  expect(listUrls({ conditions })).toEqual([
    ...['/validation/mtu', '/validation/bgp', '/validation/reachability'],
    ...['/node leaf01 swp51', '/node spine01 swp1', '/topology 1', '/trace leaf02 10.0.0.5 red'],
    '/compare 2026-11-23T14:59:00Z 2026-11-23T15:00:10Z',
  ])
})

test('links to the node of a cause that has no condition', () => {
  const cause = { hostname: 'leaf02', text: 'config removed', time: createAlert().since - 120 }
  expect(listUrls({ cause })).toEqual([
    ...['/validation/mtu', '/node leaf02', '/node leaf01 swp51', '/topology 1'],
    '/compare 2026-11-23T14:57:00Z 2026-11-23T15:00:10Z',
  ])
})

test('links an alert about a telemetry server to the cluster only', () => {
  const conditions = [createCondition({ source: 'event', name: 'Cluster', scope: 'local' })]
  expect(listUrls({ conditions })).toEqual(['/cluster', '/validation/cluster'])
})

test('events lead only to checks that exist, and thresholds to none', () => {
  const checks = EVENT_TYPES.flatMap(
    (name) => findConditionCheck(createCondition({ source: 'event', name })) ?? [],
  )
  expect(checkNames).toEqual(expect.arrayContaining(checks))
  expect(checks).toHaveLength(14)
  expect(findConditionCheck(createCondition({ source: 'threshold', name: 'BFD' }))).toBeUndefined()
})
