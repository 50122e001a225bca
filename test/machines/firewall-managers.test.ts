import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { ContainerEngine, findEngineBlocker } from '../../lab/containers/engine.ts'
import { unpackPackages } from '../../lab/util/unpack-packages.ts'
import { skip } from '../setup/skip.ts'
import { COLLECTED_TABLES, PacketLab } from '../support/packet-lab.ts'
import { type Probe, traceProbe } from '../support/query/traced-probes.ts'
import { ADDRESSES } from '../support/random-rulesets.ts'

/** Lays the unpacked packages over /etc and /usr, where only the script sees them. */
const OVERLAY = `mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /var/log; mkdir /run/dbus /run/lock
for top in etc usr; do
  mkdir /run/$top /run/$top.work
  mount -t overlay overlay -o "lowerdir=$0/$top:/$top,upperdir=/run/$top,workdir=/run/$top.work" /$top
done
cp -r "$0/lib/." /usr/lib
export PATH=/usr/sbin:/usr/bin:/sbin:/bin`
/** The copies are those of the package's installation script. */
const UFW = `cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw
ufw allow 443/tcp; ufw --force enable`
const FIREWALLD = `dbus-daemon --system --fork; firewalld --nopid
timeout 120 sh -c 'until nft list ruleset | grep -q nd-neighbor-solicit.accept; do sleep 0.2; done'`
const FIREWALLD_PACKAGES = [
  'python3-firewall',
  'python3-nftables',
  'python3-dbus',
  'python3-gi',
  'gir1.2-glib-2.0',
  'libgirepository-1.0-1',
  'dbus-daemon',
  'libdbus-1-3',
  'dbus-system-bus-common',
]

/** Runs a script on the router. Its daemons end with it, and their rules stay. */
function runManager(folder: string, script: string): PacketLab {
  const lab = new PacketLab().addNode('server').connect('router', 'right', 'server', 'eth1')
  lab.configure('router', 'right', 'right').configure('server', 'eth1', 'server', 'right')
  const unshare = 'unshare --mount --pid --fork --mount-proc --kill-child sh -ec "$1" "$2"'
  lab.run('router', unshare, '', `${OVERLAY}\n${script}`, folder)
  return lab
}

/** The server is a container, whose port 443 is published as 4443. */
async function runDocker(): Promise<PacketLab> {
  const blocker = findEngineBlocker()
  if (blocker) skip(blocker)
  const lab = new PacketLab()
  const folder = mkdtempSync(join(tmpdir(), 'netq-docker-'))
  // Docker sets the policy of FORWARD only if it has to enable forwarding.
  lab.run('router', 'echo 0 >/proc/sys/net/ipv4/ip_forward')
  const engine = new ContainerEngine(join(folder, 'engine'), `/run/netns/${lab.toNamespace('router')}`)
  onTestFinished(() => engine.remove().then(() => rmSync(folder, { recursive: true })))
  await engine.start()
  mkdirSync(join(folder, 'image'))
  execFileSync('sh', [
    '-c',
    'cp -L --parents /bin/sleep $(ldd /bin/sleep | grep -o "/[^ ]*") "$0"',
    join(folder, 'image'),
  ])
  await engine.importImage(join(folder, 'image'), 'idle')
  const subnets = `--subnet=10.2.0.0/24 --gateway=${ADDRESSES[4].right} --ipv6 --subnet=fd02::/64 --gateway=${ADDRESSES[6].right}`
  for (const line of [
    `network create ${subnets} --opt=com.docker.network.container_iface_prefix=net lan`,
    'run --detach --name=server --network=lan --publish=4443:443 idle /bin/sleep 600',
  ])
    expect(await engine.docker(...line.split(' '))).toMatchObject({ status: 0 })
  return lab.addNode('server', (await engine.findRoot('server')).replace(/root$/, 'ns/net'))
}

/** Lists pings and connections to the router, from it and through it. */
function listProbes(): Probe[] {
  const kinds = [
    ['icmp', 0],
    ['tcp', 22],
    ['tcp', 443],
    ['tcp', 4443],
    ['tcp', 8080],
    ['udp', 53],
  ] as const
  return Object.values(ADDRESSES)
    .flatMap(({ client, left, right, server }) => [
      ...[left, server].map((to) => ({ node: 'client', from: client, to })),
      ...[right, client].map((to) => ({ node: 'server', from: server, to })),
      { node: 'router', from: right, to: server },
    ])
    .flatMap((ends) => kinds.map(([protocol, port]) => ({ ...ends, protocol, port, size: 104 })))
    .map((probe, i) => ({ ...probe, id: 10_000 + i }))
}

it.each([
  ['ufw', () => runManager(unpackPackages('ufw'), UFW)],
  ['firewalld', () => runManager(unpackPackages('firewalld', ...FIREWALLD_PACKAGES), FIREWALLD)],
  ['docker', runDocker],
])('decides every flow under the default rules of %s', { timeout: 600_000 }, async (name, start) => {
  const lab = await start()
  const probes = listProbes()
  // The first packets may wait for neighbor discovery.
  await lab.send(probes.map((probe) => ({ ...probe, id: probe.id + 1000 })))
  const real = await lab.send(probes)
  const network = lab.collect()
  // The unit test of the same name replays these recordings.
  if (process.env.NETQ_RECORD) {
    const rows = [...COLLECTED_TABLES, 'lldp'].flatMap((table) =>
      network.rows(table).map(({ hostname, row }) => ({ table, hostname, row })),
    )
    const lines = [...rows, ...probes.map((probe, i) => ({ probe, outcome: real[i] }))]
    const file = join(import.meta.dirname, `../fixtures/firewalls/${name}.jsonl`)
    writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
  }
  expect(new Set(real)).toEqual(new Set(['answered', 'dropped']))
  for (const [i, probe] of probes.entries())
    expect
      .soft(await traceProbe(network, probe), JSON.stringify(probe))
      .toMatchObject({ outcomes: [real[i]] })
})
