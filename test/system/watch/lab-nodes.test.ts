import { closeSync, existsSync, openSync, readdirSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { attempt } from '../../../src/base/attempt.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { LabReader } from '../../../src/watch/nodes/lab-reader.ts'
import { LabWatcher } from '../../../src/watch/nodes/lab-watcher.ts'
import { NodeView } from '../../../src/watch/nodes/node-view.ts'
import { loadSystemCalls } from '../../../src/watch/nodes/system-calls.ts'
import { skip } from '../../setup/skip.ts'
import { show } from '../../support/query/fake-reader.ts'
import { startStore } from '../../support/redis.ts'
import { WatchedNodes } from '../../support/watched-nodes.ts'

/** Below the interval of the periodic poll, so that a change must have been announced. */
const SOON = { timeout: 12_000, interval: 200 }
const STARTUP = { timeout: 60_000, interval: 500 }

const formatFrrConfig = (own: number, peer: number) => `hostname r${own}
router bgp 6500${own}
 bgp router-id 10.0.0.${own}
 no bgp ebgp-requires-policy
 neighbor 10.0.0.${peer} remote-as external
 neighbor 10.0.0.${peer} timers connect 1
 address-family ipv4 unicast
  network 10.${own}.0.0/24
`

async function addHost(lab: WatchedNodes, name: string, subnet: string, host: number, peer: string) {
  await lab.add(name)
  lab.connect(`${name}:eth1`, peer)
  await lab
    .get(name)
    .script(`ip address add ${subnet}.${host}/24 dev eth1; ip route add 10.0.0.0/8 via ${subnet}.1`)
}

/** h1 - r1 - r2, whose LAN also has h2 and h3. */
async function buildLab(lab: WatchedNodes): Promise<void> {
  await lab.create()
  await lab.add('r1', 'linux', formatFrrConfig(1, 2))
  await lab.add('r2', 'linux', formatFrrConfig(2, 1))
  lab.connect('r1:eth1', 'r2:eth1')
  lab.connect('r2:eth2', 'machine:lan1')
  await addHost(lab, 'h1', '10.1.0', 11, 'r1:eth2')
  await addHost(lab, 'h2', '10.2.0', 12, 'machine:lan2')
  await addHost(lab, 'h3', '10.2.0', 13, 'machine:lan3')
  await lab.machine.script('for n in 1 2 3; do ip link set lan$n master lan mtu 9500; done')
  for (const n of [1, 2])
    await lab.get(`r${n}`).script(`sysctl -qw net.ipv4.ip_forward=1
      ip address add 10.0.0.${n}/24 dev eth1; ip address add 10.${n}.0.1/24 dev eth2`)
}

const countOpenNamespaces = () =>
  readdirSync('/proc/self/fd').filter((fd) =>
    /^(net|mnt):/.test(attempt(() => readlinkSync(`/proc/self/fd/${fd}`), '')),
  ).length

it('watches the nodes of a lab from outside, and follows its changes', async () => {
  const blocker = findNetworkBlocker() ?? (existsSync('/usr/lib/frr/bgpd') ? undefined : 'needs FRR')
  if (blocker !== undefined) return skip(blocker)
  const lab = new WatchedNodes()
  onTestFinished(() => lab.remove())
  await buildLab(lab)
  const store = await startStore()
  onTestFinished(() => store.stop())
  const storeReader = await store.reader()
  const query = async (question: string, args = {}, hostname?: string) => {
    const { cluster } = buildStoreKeys(store.secrets.prefix)
    await store.admin.hset(cluster, 'marker-time', Date.now(), 'writable-since', 1)
    const request = { question, hostname, args: { json: true, ...args } }
    return JSON.parse((await show(request, storeReader, Date.now())).body)
  }
  const listCables = async (hostname: string) =>
    (await query('lldp', {}, hostname)).lldp.map(
      (row) => `${row.interface} ${row.peerHostname}:${row.peerInterface}`,
    )
  const listNodes = () => [...lab.refs.values()]
  const bridgePid = Number(lab.machine.namespace)
  const directory = join(lab.directory, 'agents')
  const log = createLog('watcher', 'warning')
  const watcher = new LabWatcher({
    listNodes,
    bridgePid,
    server: store.address,
    port: REDIS_PORT,
    directory,
    log,
  })
  onTestFinished(() => watcher.stop())
  await watcher.start()
  expect(watcher.hostnames.toSorted()).toEqual(['h1', 'h2', 'h3', 'lan', 'r1', 'r2'])

  const trace = async (to: string) => (await query('trace', { ip: to, source: 'h1' })).paths
  const listVerdicts = async (to: string) => (await trace(to)).map(({ verdict }) => verdict)
  const listFailures = async (check: string) => {
    const { failedNodes, unknownNodes } = await query(`check-${check}`)
    return [...failedNodes, ...unknownNodes].map(({ hostname, reason }) => `${hostname}: ${reason}`)
  }
  await expect.poll(() => listVerdicts('10.2.0.12').catch(String), STARTUP).toEqual(['delivered'])
  for (const check of ['coverage', 'bgp', 'mtu', 'addresses', 'reachability', 'ntp'])
    await expect.poll(() => listFailures(check), { ...SOON, message: check }).toEqual([])
  expect(JSON.stringify(await trace('10.2.0.12'))).toMatch(/"h1".*"r1".*"r2".*"lan".*"h2"/)
  expect(await listCables('r2')).toEqual(['eth1 r1:eth1', 'eth2 lan:lan1'])
  expect(await listVerdicts('192.0.2.1')).toEqual(['dropped'])
  expect((await storeReader.agents(() => true))[0].info.notProvided).toContain('ntp')

  // The reader gives the same rows, and nothing of the management network.
  await lab.get('h3').script(`echo '100 isp' >/etc/iproute2/rt_tables.d/isp.conf
    ip route add 198.51.100.0/24 dev eth1 table 100; nft add table inet guard
    nft add chain inet guard in '{ type filter hook input priority 0; }'
    nft add rule inet guard in tcp dport 23 drop`)
  const reader = new LabReader(listNodes, bridgePid)
  onTestFinished(() => reader.close())
  const tables = await reader.read()
  reader.close()
  expect([...tables.values()].flatMap(({ unreadable }) => Object.entries(unreadable))).toEqual([])
  expect(tables.get('r1').rows.bgp).toMatchObject([{ peerName: '10.0.0.2', state: 'established' }])
  expect(tables.get('h1').rows).toMatchObject({ bgp: [], ruleset: [] })
  expect(tables.get('h3').rows.route).toContainEqual(expect.objectContaining({ vrf: 'table-isp' }))
  expect(JSON.stringify(tables.get('h3').rows.ruleset)).toContain('dport 23')
  expect(JSON.stringify([...tables])).not.toMatch(/eth0|172\.20\.|docker0/)

  // A port that is down keeps its cable.
  await lab.get('r1').script('ip link set eth1 down')
  await expect.poll(() => listFailures('bgp'), SOON).toHaveLength(2)
  await expect.poll(() => listVerdicts('10.2.0.12'), SOON).toEqual(['dropped'])
  expect(await listCables('r1')).toEqual(['eth1 r2:eth1', 'eth2 h1:eth1'])

  // A node with another data plane is only the far end of a cable.
  await lab.add('ceos', 'other')
  lab.connect('r1:eth3', 'ceos:eth1')
  await expect.poll(() => listFailures('coverage'), SOON).toEqual(['r1: ceos has no agent'])
  expect(watcher.hostnames).not.toContain('ceos')

  // A node that stops takes its link with it, even while it is still listed. It returns with another pid.
  await lab.get('h3').remove()
  await expect.poll(() => listCables('lan'), SOON).toEqual(['lan1 r2:eth2', 'lan2 h2:eth1'])
  await addHost(lab, 'h3', '10.2.0', 33, 'machine:lan4')
  await lab.machine.script('ip link set lan4 master lan')
  await expect.poll(() => listCables('h3'), SOON).toEqual(['eth1 lan:lan4'])

  await watcher.stop()
  // Those of this process remain.
  expect(countOpenNamespaces()).toBe(2)
}, 180_000)

it("has a view of this machine's own network, where a lab's bridges are", async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) return skip(blocker)
  const net = openSync('/proc/self/ns/net', 'r')
  onTestFinished(() => closeSync(net))
  const view = new NodeView(await loadSystemCalls(), net)
  onTestFinished(() => view.close())
  expect(view.enter(() => [existsSync('/sys/class/net/lo'), existsSync('/etc/passwd')])).toEqual([
    true,
    false,
  ])
})
