/** The rows of the support matrix in docs/install.md that the other files, on Debian 12, do not cover. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ensureBaseImage, findMachineBlocker, type SystemName } from '../../lab/machines/base-image.ts'
import { skip } from '../setup/skip.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { until } from '../support/until.ts'

interface Platforms {
  readonly server: SystemName
  readonly engine: 'redis' | 'valkey'
  readonly node: SystemName
}

const PLATFORMS: readonly Platforms[] = [
  { server: 'debian-13', engine: 'redis', node: 'debian-11' },
  { server: 'debian-13-valkey', engine: 'valkey', node: 'debian-12-qemu' },
]

/** Prints the statuses of a login with a wrong password, and of a request after a correct one. */
const LOGIN_SCRIPT = `
  const origin = 'https://127.0.0.1:9443'
  const logIn = (password) => fetch(origin + '/console/session', {
    method: 'POST', headers: { origin }, body: JSON.stringify({ user: 'cumulus', password }),
  })
  const refused = await logIn('guessed')
  const cookie = (await logIn('s3cret')).headers.get('set-cookie').split(';')[0]
  console.log(refused.status, (await fetch(origin + '/console/cluster', { headers: { cookie } })).status)`

/**
 * Diverts the package's Node.js, so that the real units start it through qemu. netqd stays in memory, because
 * it would resume without qemu.
 */
const EMULATE_SCRIPT = `
  dpkg-divert --no-rename --divert /usr/lib/netq/bin/node.arm64 --add /usr/lib/netq/bin/node
  mkdir -p /usr/lib/netq/bin
  printf '#!/bin/sh\\nNETQ_IDLE_SECONDS=0 exec qemu-aarch64 /usr/lib/netq/bin/node.arm64 "$@"\\n' > /usr/lib/netq/bin/node
  chmod +x /usr/lib/netq/bin/node`

const blocker = findMachineBlocker()
if (blocker !== undefined) it('other platforms', () => skip(blocker))
else describe.each(PLATFORMS)('servers on $server, a node on $node', defineTests)

function defineTests({ server, engine, node }: Platforms): void {
  const isEmulated = node === 'debian-12-qemu'
  let folder = ''
  let cluster: MachineCluster

  /** Runs a script as root, expects every command to succeed, and returns the standard output. */
  const run = async (name: string, script: string) => {
    const { out, err, status } = await cluster.set.getMachine(name).system('sh', '-ec', script)
    expect(status, out + err).toBe(0)
    return out
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    if (isEmulated)
      execFileSync(process.execPath, [join(import.meta.dirname, '../../scripts/deb.ts'), '--arch', 'arm64'])
    const images = { server: ensureBaseImage({ system: server }), node: ensureBaseImage({ system: node }) }
    cluster = new MachineCluster(folder, {}, { images })
    await cluster.start(
      isEmulated
        ? async (machine) => {
            await run('switch', EMULATE_SCRIPT)
            await machine.install([packageFile('netq-agent', undefined, 'arm64')])
            await run('switch', 'adduser cumulus netq')
          }
        : undefined,
    )
    for (const name of SERVERS) {
      await run(name, 'netq config add server 10.0.0.5 10.0.0.6 10.0.0.7; netq config restart agent')
      await cluster.waitForOutput(name, `netq ${name} show agents`, / Fresh /)
    }
  }, 1_800_000)

  afterAll(async () => {
    await cluster?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => cluster.set.machines)

  it(`runs its own ${engine} instead of Debian's`, async () => {
    const units = `${engine}-server ${engine}-sentinel`
    expect(await run('ts01', `systemctl is-enabled ${units} || true`)).toBe('disabled\ndisabled\n')
    expect(await run('ts01', 'ps -u netq-redis -o comm=')).toContain(`${engine}-server\n`)
    expect(await run('ts01', 'ls /usr/bin')).not.toMatch(engine === 'redis' ? /^valkey-/m : /^redis-/m)
    expect(await run('ts01', "netq query 'select count(*) as n from agents' csv")).toBe('n\n7\n')
  })

  it("reports the node's devices and routes", async () => {
    const cpu = await run('switch', '/usr/lib/netq/bin/node --print process.arch')
    expect(cpu).toBe(`${isEmulated ? 'arm64' : process.arch}\n`)
    await run(
      'switch',
      `ip link add br7 up type bridge
      ip link add swp1 up master br7 type veth peer name swp2; ip link set swp2 up
      ip link add vni7 up master br7 type vxlan id 7 local 10.0.0.20 dstport 4789
      ip address add 192.0.2.1/24 dev br7
      ip route add 198.51.100.0/24 via 192.0.2.9; ip route add blackhole 203.0.113.0/24
      ip neighbor add 192.0.2.9 lladdr 02:00:00:00:00:09 dev br7
      ip rule add from 192.0.2.77 table 7
      bridge fdb add 02:00:00:00:00:09 dev swp1 master static`,
    )
    for (const [table, row] of [
      ['interfaces', /^switch +vni7 +vxlan /m],
      ['ip addresses', /192\.0\.2\.1\/24 .*br7/],
      ['ip routes', /198\.51\.100\.0\/24 .*192\.0\.2\.9/],
      ['ip routes', /203\.0\.113\.0\/24 .*blackhole/i],
      ['ip neighbors', /192\.0\.2\.9 .*02:00:00:00:00:09/],
      ['ip rules', /192\.0\.2\.77/],
      ['macs', /02:00:00:00:00:09 .*swp1/],
    ] as const)
      await cluster.waitForOutput('ts01', `netq switch show ${table}`, row)
  })

  if (!isEmulated) {
    it('reports a BGP session between FRR 7.5 and FRR 10', async () => {
      for (const [name, peer, asn] of [
        ['switch', '10.0.0.5', 65020],
        ['ts01', '10.0.0.20', 65005],
      ] as const) {
        await run(
          name,
          `sed -i s/^bgpd=no/bgpd=yes/ /etc/frr/daemons; systemctl restart frr
          vtysh -c configure -c 'router bgp ${asn}' -c 'neighbor ${peer} remote-as external'`,
        )
      }
      await cluster.waitForOutput('ts01', 'netq switch show bgp', /10\.0\.0\.5.* 65020 +65005 /)
      await cluster.waitForOutput('ts01', 'netq ts01 show bgp', /10\.0\.0\.20.* 65005 +65020 /)
    })

    it('stores interface statistics', async () => {
      await run('switch', 'netq config add stats; netq config restart agent')
      await cluster.waitForOutput('ts01', 'netq switch show interface-stats', /^switch +eth0 /m)
    })
  }

  it('can read every table on every machine', async () => {
    for (const hostname of ['switch', ...SERVERS]) {
      const { agents } = JSON.parse(await cluster.run('ts01', `netq ${hostname} show agents json`))
      expect(agents[0].unreadable, JSON.stringify(agents[0].unreadable)).toEqual([])
    }
  })

  it('logs a local account in to the console', async () => {
    await run('ts01', 'echo cumulus:s3cret | chpasswd')
    const argv = ['NODE_TLS_REJECT_UNAUTHORIZED=0', '/usr/lib/netq/bin/node', '--eval', LOGIN_SCRIPT]
    expect(await cluster.set.getMachine('ts01').system('env', ...argv)).toMatchObject({ out: '403 200\n' })
  })

  it('fails over without loss when the master loses power', async () => {
    const master = cluster.set.getMachine(await cluster.findMaster())
    await master.cutPower()
    const cutAt = Date.now()
    await until('changes are acknowledged', () => cluster.load.acknowledgedSince(cutAt))
    await run('switch', 'ip address add 192.0.2.2/24 dev eth0')
    await cluster.waitForOutput('switch', 'netq switch show ip addresses', /192\.0\.2\.2\/24/)
    await master.boot()
    await cluster.waitUntilHealthy()
    expect(await cluster.findMaster()).not.toBe(master.name)
    await cluster.expectNothingLost()
  })

  it('makes a backup and restores it', async () => {
    const master = await cluster.findMaster()
    const [, file] =
      /Created backup (\S+\.gz) /.exec(await cluster.run(master, 'netq config ts backup')) ?? []
    await cluster.run(master, `netq config ts restore ${file} yes`)
    for (const name of SERVERS) await cluster.waitForOutput(name, 'netq config ts check', /in order/)
    await cluster.waitForOutput('ts01', 'netq switch show ip addresses', /192\.0\.2\.2\/24/)
  })

  it('has no failed unit and logged no error', async () => {
    for (const { name } of cluster.set.machines)
      expect(await run(name, 'systemctl list-units --failed --no-legend')).toBe('')
    await cluster.expectNoErrorsLogged()
  })
}
