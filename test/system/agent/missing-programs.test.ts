import { execFileSync } from 'node:child_process'
import { release } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { mayHaveTcx } from '../../../src/collect/linux/filter/unread-filters.ts'
import { skip } from '../../setup/skip.ts'
import { leafSpine, traceJson } from '../../unit/query/trace/helpers.ts'

const CHILD = join(import.meta.dirname, 'missing-programs-child.ts')
const TABLES = ['link', 'vxlan', 'evpn', 'wireguard', 'stp', 'filter', 'ruleset', 'config']
/** Replaces programs, in the test's own mount namespace, by a file that cannot be run. */
const HIDE_FUNCTION = `hide() {
  for name; do if path=$(command -v $name); then mount --bind /dev/null "$path"; fi; done
}`
const HIDE_ALL = 'hide nft iptables-nft-save iptables-legacy-save ipset tc wg mstpctl teamdctl'
/** Leaves what a host with nftables, but without the iptables package, has. */
const HIDE_IPTABLES = 'hide iptables-nft-save; mount -t tmpfs none /usr/lib/*/xtables'

beforeEach(() => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
})

/** Runs the real collectors in a new namespace, after a script. `wrapper` starts them. */
function collect(setup: string, wrapper = '') {
  const script = `set -e; mount -t sysfs none /sys; ${HIDE_FUNCTION}\n${setup}\nexec ${wrapper} "$@"`
  const argv = ['--net', '--mount', 'sh', '-c', script, 'sh', process.execPath, CHILD, ...TABLES]
  return JSON.parse(execFileSync('unshare', argv, { encoding: 'utf8' }))
}

async function judge(rows, args = {}) {
  const network = leafSpine()
  for (const row of rows.ruleset) network.put('ruleset', 'leaf02', row)
  const [path] = (await traceJson(network, '10.1.2.101', '10.1.1.101', args)).paths
  return path.unverified ? 'unverified' : path.verdict
}

it('reports no gap if the kernel has nothing for the missing programs to list', () => {
  const { unseen, unreadable, neededInLab } = collect(HIDE_ALL)
  expect({ unseen, unreadable, neededInLab }).toEqual({ unseen: {}, unreadable: {}, neededInLab: [] })
})

it('reports what the kernel has and no program lists, and collects the rest', () => {
  const { unseen, unreadable, rows } = collect(`nft add table inet fw
    iptables-legacy -A FORWARD -j DROP
    ipset create banned hash:ip
    tc qdisc add dev lo ingress
    ${HIDE_ALL}`)
  expect(unreadable).toEqual({})
  expect(unseen).toEqual({
    filter: ['nftables', 'iptables-legacy', 'qdisc'],
    ruleset: ['nftables', 'iptables-legacy', 'ipset'],
    config: ['nftables', 'iptables-legacy', 'qdisc'],
  })
  expect(rows.config).toContainEqual(expect.objectContaining({ source: 'sysctl' }))
})

it('reports tcx programs as unseen only if it may not list them', () => {
  if (!mayHaveTcx(release())) skip('needs Linux 6.6')
  const keepOnly = (capabilities: string) => `setpriv --bounding-set=-all${capabilities} --inh-caps=-all`
  expect(collect('', keepOnly(',+net_admin,+net_raw,+dac_override')).unseen).toEqual({})
  expect(collect('', keepOnly(',+net_raw,+dac_override')).unseen.filter).toContain('tcx')
})

it('does not take a refused request for an empty kernel', () => {
  const withoutPermission = 'setpriv --bounding-set=-net_admin --inh-caps=-net_admin'
  expect(collect('hide nft iptables-nft-save', withoutPermission).unseen.ruleset).toContain('nftables')
  expect(collect('', withoutPermission).unreadable.ruleset.why).toContain('not permitted')
})

it('does not show a node without ip as one without interfaces', () => {
  expect(collect('hide ip').unreadable.link.why).toBe('ip is not installed (apt-get install iproute2)')
})

it("starts a script on a lab's node only if the node has its subject", () => {
  const { unseen, neededInLab } = collect('ip link add vx type vxlan id 1 dstport 4789; nft add table ip fw')
  expect(neededInLab).toEqual(['flood lists', 'nftables', 'router MACs', 'ruleset', 'vlan tunnels'])
  expect(unseen).toEqual({})
})

it('leaves a rule undecided that nft prints without its matches or its target', async () => {
  const rules = `iptables-nft -A FORWARD -m comment --comment 'two  spaces' -p udp -j DROP
    iptables-nft -A FORWARD -m conntrack --ctstate INVALID -p icmp -j DROP
    iptables-nft -A FORWARD -p tcp --dport 80 -j REJECT`
  const judgeAll = (rows) =>
    Promise.all(
      [{ 'ip-protocol': 'udp' }, {}, { 'dst-port': '80' }, { 'dst-port': '443' }].map((args) =>
        judge(rows, args),
      ),
    )
  const whole = collect(rules)
  expect(whole.unseen).toEqual({})
  expect(await judgeAll(whole.rows)).toEqual(['dropped', 'delivered', 'dropped', 'delivered'])
  const partial = collect(`${rules}\n${HIDE_IPTABLES}`)
  expect(partial.unseen).toEqual({ ruleset: ['iptables-nft'], config: ['iptables-nft'] })
  expect(await judgeAll(partial.rows)).toEqual(['dropped', 'unverified', 'unverified', 'delivered'])
})

it('takes the interface of an ipset element with `wildcard` for a prefix', async () => {
  const judgeElement = (element: string) =>
    judge(
      collect(`ipset create ports hash:net,iface comment
        ipset add ports ${element}
        iptables-nft -A FORWARD -m set --match-set ports src,src -j DROP`).rows,
    )
  expect(await judgeElement('10.0.0.0/8,swp wildcard comment note')).toBe('dropped')
  expect(await judgeElement("10.0.0.0/8,swp comment 'no wildcard'")).toBe('delivered')
})
