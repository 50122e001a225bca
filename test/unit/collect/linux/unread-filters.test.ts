import { expect, it } from 'vitest'
import { parseVirtualServices } from '../../../../src/collect/linux/filter/ipvs.ts'
import { parseTcFilters } from '../../../../src/collect/linux/filter/traffic-control.ts'
import {
  listSonicAsics,
  listTcPrograms,
  listTcxPrograms,
  mayHaveTcx,
} from '../../../../src/collect/linux/filter/unread-filters.ts'

const IPVS_HEAD = `# /proc/net/ip_vs
IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port Forward Weight ActiveConn InActConn
`

it('reads the virtual services of IPVS, and has no row without one', () => {
  const services = `TCP  0A600001:01BB rr \n  -> C0000205:192B      Masq    1      0          0
UDP [2001:0db8:0000:0000:0000:0000:0000:000a]:0035 rr \nFWM  00000010 wlc persistent 360 FFFFFFFF\n`
  expect(parseVirtualServices(IPVS_HEAD + services)[0]!.entries).toEqual([
    'fwmark 0x00000010',
    'tcp 10.96.0.1 443',
    'udp 2001:db8::a 53',
  ])
  expect(parseVirtualServices(IPVS_HEAD)).toEqual([])
})

it('covers 5,000 virtual services with prefixes', () => {
  const lines = Array.from({ length: 5000 }, (_, i) => `TCP  0A60${(4096 + i).toString(16)}:0050 rr \n`)
  const { entries } = parseVirtualServices(IPVS_HEAD + lines.join(''))[0]!
  expect(entries).toHaveLength(20)
  expect(entries).toContain('tcp 10.96.16.0/24 0')
})

it('assumes tcx programs that it may not query only where Cilium or Calico uses eBPF', () => {
  expect(listTcxPrograms('denied\n', ['eth0', 'cali12'])).toEqual([])
  expect(listTcxPrograms('denied\n', ['eth0', 'cilium_host'])).toMatchObject([{ interface: null }])
  expect(listTcxPrograms('', ['cilium_host'])).toEqual([])
})

it('knows which kernels have tcx', () => {
  const withTcx = ['6.6.0', '6.12.9+bpo-amd64', '7.0.1', '5.14.0-503.el9_5.x86_64']
  const without = ['4.19.0-cl-1-amd64', '5.10.0-cl-1-amd64', '6.1.0-28-amd64']
  expect([...withTcx, ...without].filter(mayHaveTcx)).toEqual(withTcx)
})

it('does not take classic BPF for an eBPF program', () => {
  const output = "on swp1 ingress\nfilter protocol all pref 1 bpf chain 0 handle 0x1 bytecode '1,6 0 0 2'\n"
  expect(listTcPrograms(parseTcFilters(output))).toEqual([])
})

it("lists SONiC's ASIC, unless the switch is virtual", () => {
  const outputs = ['asic_type: broadcom\n', "build_version: '1'\nasic_type: vs\n", '']
  expect(outputs.map((output) => listSonicAsics(output).length)).toEqual([1, 0, 0])
})
