import { expect, it } from 'vitest'
import { trackSkippedEntries } from '../../../../src/collect/linux/core/skipped-entries.ts'
import { parseKeepalivedConfig } from '../../../../src/collect/linux/routing/keepalived-config.ts'
import { linuxOspfTable } from '../../../../src/collect/linux/routing/ospf.ts'
import { createLinuxVrrpTable } from '../../../../src/collect/linux/routing/vrrp.ts'
import { toLinkEvent } from '../../../../src/tables/link/link.ts'
import { vrrpTable } from '../../../../src/tables/routing/vrrp.ts'

const CONFIG = `$PORT=eth1
! vrrp_instance old {
vrrp_instance "lan"
{
  interface \${PORT}  # the office
  virtual_router_id 7
  @gw1 priority 150
  @^gw1 priority 90
  advert_int 0.5
  track_interface {
    eth2
  }
  virtual_ipaddress { FD00:0::1/64 dev eth1
    fd00::2 }
}
vrrp_instance unresolved {
  interface $OTHER
  virtual_router_id 8
  virtual_ipaddress { 10.0.0.1 }
}`

it('parses keepalived.conf', () => {
  const addresses = [{ ip: 'fd00::1', device: 'eth1' }, { ip: 'fd00::2' }]
  expect(parseKeepalivedConfig(CONFIG, 'gw1')).toEqual([
    { name: 'lan', interface: 'eth1', vrid: 7, priority: 150, intervalMs: 500, isIpv6: true, addresses },
  ])
  expect(parseKeepalivedConfig(CONFIG, 'gw2')[0]!.priority).toBe(90)
  expect(parseKeepalivedConfig('} } { vrrp_instance {', 'gw1')).toEqual([])
})

it('derives the state of keepalived, and ignores a configuration that never ran', () => {
  const table = createLinuxVrrpTable()
  const read = (status: string, flags = ['LOWER_UP'], local = 'fd00::9') => {
    const links = JSON.stringify([{ ifname: 'eth1', flags, addr_info: [{ local }] }])
    return table.parse([undefined, [status, 'gw1', links, CONFIG].join('\n')]).map(({ state }) => state)
  }
  expect(read('unused')).toEqual([])
  expect(read('stopped')).toEqual(['stopped'])
  expect(read('running')).toEqual(['backup'])
  expect(read('running', ['LOWER_UP'], 'fd00::1')).toEqual(['master'])
  expect(read('running', [])).toEqual(['fault'])
  expect(read('unused')).toEqual(['stopped'])
})

const formatOutput = (status: string, settings: string | undefined, holder = 'lo') => {
  const links = [
    { ifname: 'lo' },
    { ifname: 'eth1', flags: ['LOWER_UP'], addr_info: [{ local: '10.0.0.2' }] },
    { ifname: 'eth2' },
    { ifname: 'vrrp.7', link: 'eth1', linkinfo: { info_kind: 'macvlan' } },
  ].map((link) => (link.ifname === holder ? { ...link, addr_info: [{ local: '10.0.0.1' }] } : link))
  const config = settings === undefined ? '' : `vrrp_instance a {\nvirtual_router_id 7\n${settings}\n}`
  return [status, 'gw1', JSON.stringify(links), config].join('\n')
}
const PLAIN = 'interface eth1\nvirtual_ipaddress { 10.0.0.1 }'

it.each([
  [PLAIN, 'lo', 'backup'],
  [PLAIN, 'eth2', 'backup'],
  [PLAIN, 'eth1', 'master'],
  [PLAIN, 'vrrp.7', 'master'],
  ['interface eth1\nvirtual_ipaddress { 10.0.0.1/24 dev eth2 }', 'eth2', 'master'],
  ['interface eth1\nvirtual_ipaddress { 10.0.0.1/24 dev eth2 }', 'eth1', 'backup'],
  ['interface eth1\nvirtual_ipaddress_excluded { 10.0.0.1 }', 'eth1', 'master'],
  ['unicast_src_ip 10.0.0.2\nvirtual_ipaddress { 10.0.0.1 }', 'lo', 'backup'],
  ['interface eth1\nnotify_master "/bin/true"', 'lo', 'unknown'],
])('keepalived with %j and the address on %s is %s', (settings, holder, state) => {
  const rows = createLinuxVrrpTable().parse([undefined, formatOutput('running', settings, holder)])
  expect(rows).toMatchObject([{ interface: 'eth1', family: 'ipv4', state }])
})

it.each([
  ['interface $OTHER', 'instance a has no plain interface'],
  [undefined, 'configuration file was not found'],
])('reports what it cannot follow of keepalived: %s', (settings, reason) => {
  const skipped = new Set<string>()
  trackSkippedEntries(skipped, () =>
    createLinuxVrrpTable().parse([undefined, formatOutput('running', settings)]),
  )
  expect([...skipped]).toEqual([expect.stringContaining(reason)])
})

it('remembers the instances of a crashed keepalived whose file only its command line named', () => {
  const table = createLinuxVrrpTable()
  table.parse([undefined, formatOutput('running', PLAIN)])
  expect(table.parse([undefined, formatOutput('stopped', undefined)])).toMatchObject([{ state: 'stopped' }])
})

it.each([
  ['Master', false, 'master'],
  ['Initialize', false, 'fault'],
  ['Initialize', true, 'shutdown'],
])('a router of vrrpd in %s, shut down: %s', (status, shutdown, state) => {
  const v4 = { status, addresses: ['10.0.0.1'] }
  const output = JSON.stringify([{ interface: 'eth1', vrid: 5, shutdown, v4, v6: { addresses: [] } }])
  expect(createLinuxVrrpTable().parse([output, ''])).toMatchObject([{ family: 'ipv4', vrid: 5, state }])
})

it.each([
  ['master', 'backup', 'INFO', undefined],
  ['backup', 'stopped', 'ERROR', undefined],
  ['fault', 'backup', 'INFO', true],
])('a change from %s to %s is %s', (from, to, severity, recovers) => {
  const before = { interface: 'eth1', vrid: 7, state: from }
  const after = { interface: 'eth1', vrid: 7, state: to }
  const event = vrrpTable.toEvent!({ hostname: 'gw1', before: before, after: after })
  expect([event?.severity, event?.recovers]).toEqual([severity, recovers])
  expect(event?.message).toContain(`VRRP: gw1 eth1 VRID 7: state changed from ${from} to ${to}`)
})

it.each([
  ['00:00:5e:00:01:07', 'INFO'],
  ['02:00:00:00:01:07', 'ERROR'],
])('a macvlan with the address %s that goes down is %s', (macAddress, severity) => {
  const before = { interface: 'v7', type: 'macvlan', state: 'up', adminState: 'up', macAddress }
  expect(toLinkEvent({ hostname: 'gw1', before, after: { ...before, state: 'down' } })?.severity).toBe(
    severity,
  )
})

it('takes the passive OSPFv3 ports from the configuration', () => {
  const port = { attachedToArea: true, type: 'BROADCAST' }
  const config = 'interface eth1\n ipv6 ospf6 passive\nexit\ninterface eth2\n ipv6 ospf6 area 0\nexit\n'
  const rows = linuxOspfTable.parse(['', '', JSON.stringify({ eth1: port, eth2: port }), '{}', config])
  expect(rows.map(({ state }) => state)).toEqual(['Passive', 'No neighbor'])
})
