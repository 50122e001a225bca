import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { unresolvedNexthopSource } from '../../../src/collect/linux/routing/router-macs.ts'
import { skip } from '../../setup/skip.ts'
import { getLinuxTable } from '../../support/tables/fixtures.ts'

/** The routes and neighbors that zebra installs for an L3 VNI. Only VTEP 10.0.0.2 has a router MAC. */
const SETUP = `set -e
mount -t sysfs sysfs /sys
ip -batch - <<END
link set lo up
link add br4001 up type bridge
link add vni4001 up master br4001 type vxlan id 4001 dstport 4789 nolearning
neigh add 10.0.0.2 dev br4001 lladdr 02:00:00:00:00:02 nud noarp
route add 192.0.2.0/24 via 10.0.0.2 dev br4001 onlink proto 186
route add 198.51.100.0/24 table 10 proto 186 nexthop via 10.0.0.2 dev br4001 onlink nexthop via 10.0.0.3 dev br4001 onlink
route add 2001:db8::/64 via ::ffff:10.0.0.4 dev br4001 onlink proto 186
route add 203.0.113.0/24 via 10.0.0.5 dev br4001 onlink proto static
END
exec "$@"`

it('reports the VTEPs that BGP routes use without a router MAC', () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) return skip(blocker)
  const argv = ['--net', '--mount', 'sh', '-c', SETUP, 'sh', ...unresolvedNexthopSource.argv]
  const { stdout, stderr, status } = spawnSync('unshare', argv, { encoding: 'utf8' })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  const vnis = JSON.stringify([{ vni: 4001, type: 'L3', sviIntf: 'br4001' }])
  expect(getLinuxTable('evpn').parse([vnis, undefined, undefined, undefined, stdout])).toMatchObject([
    { missingRouterMacs: ['10.0.0.3', '10.0.0.4'] },
  ])
})
