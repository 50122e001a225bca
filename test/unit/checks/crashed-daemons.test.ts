import { expect, it } from 'vitest'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

it.each([
  ['bgp', 'bgpd'],
  ['bgp', 'bird'],
  ['ospf', 'ospfd-2'],
  ['isis', 'fabricd'],
  ['rip', 'ripd'],
  ['bfd', 'bfdd'],
  ['vrrp', 'vrrpd'],
])('check %s is unknown on a node whose %s has crashed', async (check, service) => {
  const network = new FakeNetwork().node('crashed').node('retired').node('running').node('other')
  const row = { service, vrf: 'default', enabled: true, status: 'fail' }
  network.put('services', 'crashed', row)
  network.put('services', 'retired', { ...row, enabled: false })
  network.put('services', 'running', { ...row, status: 'ok' })
  network.put('services', 'other', { ...row, service: 'rsyslog' })
  expect(await listFindings(network, check)).toEqual([`? crashed: ${service} has crashed`])
})
