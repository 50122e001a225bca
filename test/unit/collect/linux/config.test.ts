import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { RowDiffer } from '../../../../src/agent/diff/differ.ts'
import { createLinuxConfigTables } from '../../../../src/collect/linux/config/config.ts'
import { LineOrder } from '../../../../src/collect/linux/config/line-order.ts'
import { maskFilterRule, maskFrrLine } from '../../../../src/collect/linux/secrets.ts'

const daemon = (name: string, ...lines: string[]) => `! daemon ${name}\n${lines.join('\n')}\n`
const ruleset = (...rules: string[]) =>
  `table inet fw {\n\tchain input {\n${rules.map((rule) => `\t\t${rule}\n`).join('')}\t}\n}\n`

/** Returns a function that polls the table, and lists the operation and key of each change. */
function createPoller() {
  const table = createLinuxConfigTables()[0]!
  const differ = new RowDiffer()
  return ({ frr = '', sysctls = '', nftables = '' }) =>
    differ
      .changes(table, table.parse([frr, sysctls, nftables, '', '', '']))
      .flatMap((payload) => payload.split('\n'))
      .map((line) => `${line[0]} ${line.split('\t')[2]}`)
}

describe('an edit', () => {
  it('of FRR is one change, in its section', () => {
    const poll = createPoller()
    const bgp = (...lines: string[]) =>
      daemon(
        'bgpd',
        'router bgp 1',
        ' address-family l2vpn evpn',
        ...lines,
        '  advertise-svi-ip',
        'exit',
        'line vty',
      )
    poll({ frr: bgp() })
    expect(poll({ frr: bgp('  advertise-all-vni') })).toEqual([
      'P frr router bgp 1 / address-family l2vpn evpn advertise-all-vni',
    ])
  })

  it('that inserts, moves or repeats a filter rule is one change, and a counter is none', () => {
    const poll = createPoller()
    const a = 'tcp dport 1 accept'
    const b = 'tcp dport 2 accept'
    const c = 'counter packets 1 bytes 9 drop'
    poll({ nftables: ruleset(b, c) })
    expect(poll({ nftables: ruleset(a, b, c) })).toEqual([`P nftables chain inet fw input ${a}`])
    expect(poll({ nftables: ruleset(a, b, c.replace('1', '2')) })).toEqual([])
    expect(poll({ nftables: ruleset(c, a, b) })).toEqual(['P nftables chain inet fw input counter drop'])
    expect(poll({ nftables: ruleset(c, a, b, a) })).toEqual([`P nftables chain inet fw input ${a} # 2`])
  })

  it('of ip_forward is not repeated for every interface', () => {
    const poll = createPoller()
    const sysctls = (value: number) =>
      ['ip_forward', 'conf/all/forwarding', 'conf/swp1/forwarding']
        .map((path) => `net/ipv4/${path} = ${value}\n`)
        .join('')
    poll({ sysctls: sysctls(1) })
    expect(poll({ sysctls: sysctls(0) })).toEqual([
      'D sysctl  net.ipv4.ip_forward = 1',
      'P sysctl  net.ipv4.ip_forward = 0',
    ])
  })

  it('at the end of a very long line is seen', () => {
    const poll = createPoller()
    const frr = (end: string) => daemon('zebra', `banner motd line ${'é'.repeat(5000)}${end}`)
    poll({ frr: frr('a') })
    expect(poll({ frr: frr('b') })).toHaveLength(2)
  })
})

it('a daemon that stops is one change', () => {
  const poll = createPoller()
  poll({ frr: daemon('bgpd', 'router bgp 1', ' neighbor swp1 interface remote-as external') })
  expect(poll({ frr: 'no *\n' })).toEqual(['P frr  ! bgpd is not running; its last configuration is shown'])
})

it('a source is limited, and says so', () => {
  const routes = Array.from({ length: 6000 }, (_, i) => `ip route 10.${i >> 8}.${i & 255}.0/24 blackhole`)
  const lines = createLinuxConfigTables()[0]!
    .parse([daemon('staticd', ...routes)])
    .map(({ line }) => line)
  expect(lines).toHaveLength(5001)
  expect(lines).toContain('! only the first 5000 lines are collected')
})

it('positions ascend after any sequence of edits', () => {
  fc.assert(
    fc.property(fc.array(fc.uniqueArray(fc.nat(30).map(String)), { maxLength: 30 }), (versions) => {
      const order = new LineOrder()
      for (const lines of versions) {
        const positions = order.update(lines).map(({ position }) => position)
        expect(positions).toEqual([...new Set(positions)].sort((a, b) => a - b))
      }
    }),
  )
})

describe('secrets', () => {
  it.each([
    ...['password 8 S3', 'enable password S3', 'neighbor swp1 password two S3', 'key-string S3'],
    ...['ip ospf authentication-key S3', 'ip ospf message-digest-key 1 md5 S3', 'area-password clear S3'],
    ...['area 1 virtual-link 10.0.0.1 authentication-key S3', 'ip rip authentication string S3'],
    ...['ipv6 ospf6 authentication key-id 1 hash-algo hmac-sha-256 key S3', 'ip nhrp authentication S3'],
    ...['isis password md5 S3', 'tcp-md5-auth S3', 'snmp-server community S3 ro'],
    ...['rpki cache 192.0.2.1 22 S3 /root/S3 preference 1', 'description see https://me:S3@example.com/'],
    ...['description https://example.com/?token=S3', 'description https://example.com/?sig=S3'],
    ...['description https://hooks.example.com/services/S3', 'description https://me:S3/S3@example.com'],
    ...['description {"password":"S3"}', 'description PGPASSWORD=S3', 'description accessToken: S3'],
    ...['description sharedKey=S3', 'description passcode S3', 'description RO community S3'],
    ...['neighbor swp1 description RO community S3', 'neighbor swp1 password a\rS3'],
    ...['neighbor swp1 password route-map S3', 'neighbor PASS password S3', 'description vrf password S3'],
    ...[
      'neighbor interface password S3',
      'neighbor address password vrf S3',
      'snmp-server community S3 vrf red',
    ],
  ])('are masked in "%s"', (line) => {
    expect(maskFrrLine(line)).not.toContain('S3')
  })

  it.each(['standard', 'prefix-list', 'route-map'])('are masked for a peer group called %s', (name) => {
    expect(maskFrrLine(`neighbor ${name} password S3`)).not.toContain('S3')
  })

  it.each([
    ...['set community 65000:1', 'key chain K', 'key 1', 'route-map NO-AUTH permit 10'],
    ...['ip ospf authentication message-digest', 'rpki cache 192.0.2.1 323 preference 1'],
    ...['description bypass to monkey island', 'match community C', 'bgp community alias 65000:1 A'],
    ...['neighbor 192.0.2.1 route-map PASS in', 'neighbor auth prefix-list no-auth out', 'vrf secret'],
    ...[
      'neighbor KEY remote-as 65002',
      'ip route 10.0.0.0/8 10.1.1.1 vrf token tag 5',
      'ip rip authentication mode md5',
    ],
    ...[
      'neighbor swp1 interface peer-group PASS',
      'ip rip authentication key-chain K',
      'match ip address PASS x',
    ],
    ...['bgp community-list standard NO-PASS seq 5 permit 65001:666', 'match community NO-PASS exact-match'],
    ...['bgp as-path access-list NO-PASS seq 5 deny .*', 'set large-comm-list NO-PASS delete'],
    ...['neighbor auth peer-group', 'neighbor auth ebgp-multihop 2', 'neighbor 192.0.2.53 peer-group auth'],
  ])('are not suspected in "%s"', (line) => {
    expect(maskFrrLine(line)).toBe(line)
  })

  it('are masked without merging the lines of two keys', () => {
    expect([1, 2].map((id) => maskFrrLine(`ip ospf message-digest-key ${id} md5 S3`))).toEqual(
      [1, 2].map((id) => `ip ospf message-digest-key ${id} md5 <masked>`),
    )
  })

  // nft prints the text of a comment as it is, without escapes.
  it.each([
    'comment "password: S3 C:\\"',
    'comment "login admin\npassword: S3"',
    'comment "password:\nS3"',
    'comment "password "S3""',
    'STRING match  "S3" ALGO name bm',
  ])('are masked in an nftables rule with %j', (text) => {
    const changes = createPoller()({ nftables: ruleset(`drop ${text}`) }).join()
    expect(changes).toContain('drop')
    expect(changes).not.toContain('S3')
  })

  it('are masked in a filter rule without hiding its verdict', () => {
    expect(maskFilterRule('-m comment --comment "password: S3" -m string --string "S3" -j DROP')).toBe(
      '-m comment --comment "password: <masked>" -m string --string <masked> -j DROP',
    )
  })
})
