import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { VERSION } from '../../src/base/version.ts'
import { QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import { PROTOCOL_VERSION } from '../../src/protocol/core/version.ts'
import { skip } from '../setup/skip.ts'
import { copyCodeCache } from '../support/installed-images.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { ensureUncompressed, packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { REDIS_USER_CHECK } from '../support/redis-user.ts'
import { LAST_RELEASE } from '../support/release.ts'
import { until } from '../support/until.ts'
import { enrollByToken, hardenLastRelease, waitForStoreRestart } from '../support/upgrade.ts'

// test/system/server/rolling-upgrade.test.ts kills the master at each stage of this upgrade.

const CURRENT = { version: VERSION, protocol: PROTOCOL_VERSION }
const PREVIOUS = { version: LAST_RELEASE.version, protocol: LAST_RELEASE.protocol }
/** Three agents push 40 interfaces each. */
const PUSHED_INTERFACES = 120

const TITLE = `a rolling upgrade from ${PREVIOUS.version}`
const skipReason = findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, defineTests)

function defineTests(): void {
  let directory: string
  let cluster: MachineCluster
  /** A time before the upgrade, in ms since the epoch, and the interfaces that the old release had for it. */
  let before: { time: number; interfaces: object[] }
  const upgraded: string[] = []

  const query = async (name: string, command: string) =>
    JSON.parse(await cluster.run(name, `netq ${command} json`))
  const readInterfaces = async (name: string, time: number): Promise<object[]> =>
    (await query(name, `'agent*' show interfaces around ${time}`)).link
  /** Resolves to the HTTP status. The package's own Node is the client, because the machines have no curl. */
  const sendAnonymousQuery = async () => {
    const options = {
      host: cluster.set.getMachine('ts01').address,
      port: QUERY_HTTPS_PORT,
      method: 'POST',
      path: '/v1/show',
      rejectUnauthorized: false,
      agent: false,
    }
    const body = JSON.stringify({ question: 'agents', args: {} })
    const script = `https.request(${JSON.stringify(options)}, (r) => console.log(r.resume().statusCode)).end(${JSON.stringify(body)})`
    return (await cluster.run('ts01', `/usr/lib/netq/node -e '${script}'`)).trim()
  }

  const readFormats = () => Promise.all(SERVERS.map((name) => cluster.readStoreFormat(name)))

  /** Resolves to the output of apt, once the cluster is healthy and shows each server's release. */
  async function upgradeServer(name: string): Promise<string> {
    const packages = [packageFile('netq-agent'), packageFile('netq-ts')].map(ensureUncompressed)
    copyCodeCache(cluster.set.getMachine(name).root)
    const output = await cluster.set.getMachine(name).install(packages)
    upgraded.push(name)
    await waitForStoreRestart(cluster.netqOn(name), cluster.set.getMachine(name).address)
    await cluster.waitUntilHealthy()
    for (const peer of SERVERS) {
      const { report } = await query(name, `config ts show server ${cluster.set.getMachine(peer).address}`)
      expect(report, `${peer} as seen by ${name}`).toMatchObject(upgraded.includes(peer) ? CURRENT : PREVIOUS)
    }
    return output
  }

  /** Lists the backups that the servers have logged for a migration. */
  async function listMigrationBackups(): Promise<{ server: string; path: string }[]> {
    const backups = []
    for (const server of SERVERS) {
      const log = await cluster.run(server, 'sudo journalctl --unit=cts-auth --output=cat')
      for (const [, path] of log.matchAll(/migrated the store to format 2; .* is (\S+)/g))
        backups.push({ server, path: path! })
    }
    return backups
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'm-'))
    cluster = new MachineCluster(directory, buildCommit(LAST_RELEASE.commit), { isPreinstalled: true })
    await cluster.start()
    await until(
      'all interfaces are stored',
      async () => (await query('ts01', "'agent*' show interfaces count")).count === PUSHED_INTERFACES,
    )
    const time = Date.now()
    // The rows of a timestamp are final once the history holds a later change.
    await until('the history has passed the timestamp', async () => {
      const rows = (await readInterfaces('ts01', Date.now())) as { lastChanged: number }[]
      return rows.some(({ lastChanged }) => lastChanged * 1000 > time)
    })
    before = { time, interfaces: await readInterfaces('ts01', time) }
    expect(before.interfaces).toHaveLength(PUSHED_INTERFACES)
  }, 1_800_000)

  afterAll(async () => {
    await cluster?.remove()
    rmSync(directory, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => cluster.set.machines)

  it('is refused until the cluster is hardened, and leaves the last release installed and running', async () => {
    const master = cluster.set.getMachine(await cluster.findMaster())
    const packages = [packageFile('netq-agent'), packageFile('netq-ts')].map(ensureUncompressed)
    await expect(master.install(packages)).rejects.toThrow(
      /would split the cluster.*config ts harden.*systemctl stop.*Agents that cannot log in: switch\s/s,
    )
    const states = "dpkg --list netq-agent netq-ts | awk '/netq-/ { print $1, $3 }'"
    expect(await cluster.run(master.name, `${states}; sudo dpkg --audit; netq --version`)).toBe(
      `ii 1:${PREVIOUS.version}\nii 1:${PREVIOUS.version}\nnetq ${PREVIOUS.version}\n`,
    )
    await cluster.waitUntilHealthy()
  })

  it('passes the check once the node has a token and the cluster is hardened', async () => {
    await enrollByToken(cluster.netqOn('ts01'), cluster.netqOn('switch'))
    await hardenLastRelease(cluster.netqOn('ts01'))
    copyFileSync(packageFile('netq-agent'), join(cluster.set.getMachine('ts02').root, 'agent.deb'))
    expect(await cluster.run('ts02', 'dpkg-deb --info /agent.deb preinst | sudo sh -s check')).toBe('')
    await cluster.waitUntilHealthy()
  })

  it('keeps the cluster healthy, and the store in its format, while the replicas are upgraded', async () => {
    const master = await cluster.findMaster()
    for (const name of SERVERS.filter((server) => server !== master)) await upgradeServer(name)
    expect(await readFormats()).toEqual(['1', '1', '1'])
  }, 600_000)

  it('refuses a setting and a restore while the releases are mixed, but takes a silence', async () => {
    const name = upgraded[0]!
    const [backup] = /\S+\.gz/.exec(await cluster.run(name, 'netq config ts backup'))!
    for (const command of ['set probes on', `config ts restore ${backup} yes`]) {
      const { out, err, status } = await cluster.set.getMachine(name).type('cumulus', `netq ${command}`)
      expect([status, out + err], command).toEqual([1, expect.stringContaining('Upgrade all servers first')])
    }
    await cluster.run(name, 'netq silence spine01 for 1h')
  })

  it('hands over before the last server is upgraded, and then backs up and migrates the store', async () => {
    const last = SERVERS.find((name) => !upgraded.includes(name))!
    expect(await cluster.findMaster()).toBe(last)
    expect(await upgradeServer(last)).toMatch(/hands over to|Switching over from/)
    await expect.poll(readFormats).toEqual(['2', '2', '2'])
    await expect.poll(listMigrationBackups).not.toEqual([])
    const [{ server, path }] = await listMigrationBackups()
    await cluster.run(server, `sudo gzip --test ${path}`)
    for (const name of SERVERS) {
      const { out, err } = await cluster.set.getMachine(name).system('sh', '-c', REDIS_USER_CHECK)
      expect(out + err, name).toBe('netq-redis\nnetq-redis\n')
    }
  }, 600_000)

  it('has kept the silence, and replicates a setting from each server', async () => {
    expect(await cluster.run('ts01', 'netq show silences')).toContain('spine01')
    for (const [index, writer] of SERVERS.entries()) {
      const snapshot = `after-${index}`
      await cluster.run(writer, `netq add snapshot ${snapshot}`)
      for (const reader of SERVERS)
        await cluster.waitForOutput(reader, 'netq show snapshot', new RegExp(snapshot))
    }
  })

  it('serves the old agents and the old CLI of a node', async () => {
    expect(await cluster.run('switch', 'netq --version')).toBe(`netq ${PREVIOUS.version}\n`)
    await cluster.load.waitForWrites()
    const hostnames = ['agent1', 'agent2', 'agent3', 'switch']
    await expect
      .poll(async () => (await query('switch', 'show agents')).agents)
      .toEqual(
        expect.arrayContaining(
          hostnames.map((hostname) => expect.objectContaining({ hostname, status: 'Fresh', ...PREVIOUS })),
        ),
      )
  })

  it('keeps refusing anonymous readers', async () => expect(await sendAnonymousQuery()).toBe('401'))

  it('has lost and duplicated no change', () => cluster.expectNothingLost())

  it('has the same history for a time before the upgrade, on every server', async () => {
    for (const name of SERVERS)
      expect(await readInterfaces(name, before.time), name).toMatchObject(before.interfaces)
  })

  it('upgrades the node, which then reports and queries as before', async () => {
    const node = cluster.set.getMachine('switch')
    mkdirSync(join(node.root, 'etc/netq/config.d'), { recursive: true })
    writeFileSync(join(node.root, 'etc/netq/config.d/old.yaml'), 'netq-agent:\n  log_level: debug\n')
    await node.install([ensureUncompressed(packageFile('netq-agent'))])
    expect(await cluster.run('switch', 'netq --version')).toBe(`netq ${VERSION}\n`)
    await expect
      .poll(async () => (await query('switch', 'switch show agents')).agents)
      .toMatchObject([{ hostname: 'switch', status: 'Fresh', ...CURRENT }])
    expect(await query('switch', 'config show agent loglevel')).toMatchObject({ loglevel: 'debug' })
  })

  it('has started the pollers, which test and take a device from within their sandbox', async () => {
    await cluster.run('ts02', 'netq add credential lab snmp-v2c community public')
    // Nothing listens on this port.
    const add = 'netq add device 127.0.0.1 credential lab name sw1 port 16100 force'
    await cluster.waitForOutput('ts02', add, /unreachable.*Added device sw1/s)
    await cluster.waitForOutput('ts03', 'netq show agents', /^sw1 .* polled /m)
    await cluster.run('ts02', 'netq del device sw1')
  })

  it('has logged no error', () => cluster.expectNoErrorsLogged())

  it("restarts the master's Redis after a step-down, and the upgraded node rotates its secret", async () => {
    await cluster.run(await cluster.findMaster(), 'netq config ts step-down')
    await cluster.waitForOutput('ts01', 'netq config ts check', /^in order/)
    expect(await cluster.run('switch', 'netq config change agent secret')).toContain('Rotated')
    await cluster.waitForOutput('switch', 'netq config show server', /connected \(master\)/)
    await cluster.waitForOutput('switch', 'netq switch show agents', /^switch +Fresh/m)
  })

  it('restores the backup of the migration, in the new format', async () => {
    const [{ server, path }] = await listMigrationBackups()
    await cluster.waitForOutput(server, 'netq config ts check', /^in order/)
    await cluster.run(server, `netq config ts restore ${path} yes`)
    await expect.poll(readFormats).toEqual(['2', '2', '2'])
  })
}
