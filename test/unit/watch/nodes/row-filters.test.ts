import { expect, it } from 'vitest'
import { createManagementFilter } from '../../../../src/watch/nodes/row-filters.ts'

const LINKS = [
  { index: 2, name: 'eth0', kind: 'veth', masterIndex: 9 },
  { index: 3, name: 'eth1', kind: 'veth' },
  { index: 9, name: 'mgmt', kind: 'vrf' },
]
const MANAGEMENT_HOP = '172.20.20.1: eth0'
const DATA_HOP = '10.0.0.1: eth1'

const toRoute = (prefix: string, nexthops: string[], fields = {}) => ({
  ...{ vrf: 'default', prefix, type: 'unicast', metric: 0, origin: false, nexthops },
  ...fields,
})
const filterRoutes = (...routes: ReturnType<typeof toRoute>[]) =>
  createManagementFilter(LINKS, 'eth0')('route', routes).map(({ type, nexthops }) => `${type} ${nexthops}`)

it('hides the management VRF, unless it has another interface', () => {
  const rows = [{ interface: 'mgmt', vrf: 'mgmt' }, { interface: 'eth0' }, { interface: 'eth1' }]
  expect(createManagementFilter(LINKS, 'eth0')('address', rows)).toEqual([rows[2]])
  const shared = LINKS.map((link) => (link.name === 'eth1' ? { ...link, masterIndex: 9 } : link))
  expect(createManagementFilter(shared, 'eth0')('address', rows)).toEqual([rows[0], rows[2]])
})

it('removes the routes and next hops of the management interface', () => {
  expect(
    filterRoutes(
      toRoute('0.0.0.0/0', [`${MANAGEMENT_HOP} (linkdown)`]),
      toRoute('172.20.20.0/24', ['eth0'], { origin: true }),
      toRoute('::/0', ['fe80::1: eth0', 'fe80::1: eth1']),
    ),
  ).toEqual(['unicast fe80::1: eth1'])
})

it('does not show a route as usable while a management route overrides it', () => {
  const fallback = toRoute('0.0.0.0/0', [DATA_HOP], { metric: 20 })
  expect(filterRoutes(toRoute('0.0.0.0/0', [MANAGEMENT_HOP]), fallback)).toEqual([
    'unreachable ',
    `unicast ${DATA_HOP}`,
  ])
  expect(filterRoutes(toRoute('10.9.0.0/16', [MANAGEMENT_HOP]))).toEqual(['unreachable '])
})
