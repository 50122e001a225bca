import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { LabWatcher } from '../../../src/watch/nodes/lab-watcher.ts'
import { skip } from '../../setup/skip.ts'
import { show } from '../../support/query/fake-reader.ts'
import { startStore } from '../../support/redis.ts'
import { WatchedNodes } from '../../support/watched-nodes.ts'

const SETTLED = { timeout: 45_000, interval: 200 }

/** What Docker installs for its own network and for a published port. */
const DOCKER_RULES = `iptables-nft-restore <<END
*filter
:FORWARD DROP
:DOCKER-USER -
-A FORWARD -j DOCKER-USER
-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A FORWARD -i docker0 -j ACCEPT
COMMIT
*nat
:DOCKER -
-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
-A POSTROUTING -s 172.20.20.0/24 ! -o docker0 -j MASQUERADE
-A DOCKER ! -i docker0 -p tcp --dport 8080 -j DNAT --to-destination 172.20.20.2:80
COMMIT
END`
const CONTAINERLAB_RULES = `for side in -i -o; do
  iptables-nft -I FORWARD $side lan -m comment --comment 'set by containerlab' -j ACCEPT
done`
const BRIDGE_RULES = `nft add table bridge guard
nft add chain bridge guard ports '{ type filter hook forward priority 0; }'
nft add rule bridge guard ports oifname lan2 drop`

it("agrees with ping on what the host's firewall does to the frames on a lab's bridge", async () => {
  const hasBridgeNetfilter = existsSync('/proc/sys/net/bridge')
  const blocker = findNetworkBlocker() ?? (hasBridgeNetfilter ? undefined : 'needs br_netfilter')
  if (blocker !== undefined) return skip(blocker)
  const lab = new WatchedNodes()
  onTestFinished(() => lab.remove())
  await lab.create()
  for (const n of [1, 2]) {
    await lab.add(`h${n}`)
    lab.connect(`h${n}:eth1`, `machine:lan${n}`)
    await lab.machine.script(`ip link set lan${n} master lan`)
    await lab.get(`h${n}`).script(`ip address add 10.2.0.${n}/24 dev eth1`)
  }
  await lab.machine.script(`set -e; sysctl -qw net.bridge.bridge-nf-call-iptables=1; ${DOCKER_RULES}`)
  const store = await startStore()
  onTestFinished(() => store.stop())
  const reader = await store.reader()
  const watcher = new LabWatcher({
    listNodes: () => [...lab.refs.values()],
    bridgePid: Number(lab.machine.namespace),
    server: store.address,
    port: REDIS_PORT,
    directory: join(lab.directory, 'agents'),
    log: createLog('watcher', 'warning'),
  })
  onTestFinished(() => watcher.stop())
  await watcher.start()

  const query = async (question: string, args = {}) => {
    const { cluster } = buildStoreKeys(store.secrets.prefix)
    await store.admin.hset(cluster, 'marker-time', Date.now(), 'writable-since', 1)
    return JSON.parse((await show({ question, args: { json: true, ...args } }, reader, Date.now())).body)
  }
  const trace = async () => (await query('trace', { ip: '10.2.0.2', source: 'h1' })).paths
  const ping = async () => (await lab.get('h1').run('ping', '-c1', '-W1', '10.2.0.2')).status === 0
  const expectDropped = async (chain: RegExp) => {
    expect(await ping()).toBe(false)
    await expect.poll(() => trace().catch(String), SETTLED).toMatchObject([{ verdict: 'dropped' }])
    expect(JSON.stringify(await trace())).toMatch(chain)
  }
  const expectHealthy = async () => {
    await expect.poll(ping, SETTLED).toBe(true)
    await expect.poll(trace, SETTLED).toMatchObject([{ verdict: 'delivered', warnings: [] }])
    for (const check of ['coverage', 'reachability'])
      expect(await query(`check-${check}`)).toMatchObject({ failedNodes: [], unknownNodes: [] })
  }

  await expectDropped(/ip filter FORWARD/)
  await lab.machine.script(CONTAINERLAB_RULES)
  await expectHealthy()
  await lab.machine.script(BRIDGE_RULES)
  await expectDropped(/bridge guard ports/)
  // Without br_netfilter, the policy does not apply to bridged frames. The link's event has it read at once.
  await lab.machine.script(`set -e; sysctl -qw net.bridge.bridge-nf-call-iptables=0; ip link set lan alias changed
    nft delete table bridge guard; iptables-nft -F FORWARD`)
  await expectHealthy()
}, 180_000)
