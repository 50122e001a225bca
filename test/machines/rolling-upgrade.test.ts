import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { QUERY_HTTPS_PORT } from '../../src/base/protocol/local-api.ts'
import { PROTOCOL_VERSION, PROTOCOL_VERSIONS } from '../../src/base/protocol/version.ts'
import { VERSION } from '../../src/version.ts'
import { skip } from '../setup/skip.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { ensureUncompressed, packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { waitForRedisUser } from '../support/redis-user.ts'
import { RELEASES } from '../support/release.ts'
import { until } from '../support/until.ts'

const CURRENT = { version: VERSION, protocol: PROTOCOL_VERSION }
/** Three agents push 40 interfaces each. */
const PUSHED_INTERFACES = 120
/** A loopback address of ts01, which no agent uses. */
const STRANGER = '127.0.0.99'

const skipReason = findMachineBlocker()
if (skipReason !== undefined) it('a rolling upgrade', () => skip(skipReason))
else describe.each(RELEASES)('a rolling upgrade from $version', defineTests)

function defineTests(previous: (typeof RELEASES)[number]): void {
  let directory: string
  let cluster: MachineCluster
  /** A time before the upgrade, in ms since the epoch, and the interfaces that the old release had for it. */
  let before: { time: number; interfaces: object[] }

  const query = async (name: string, command: string) =>
    JSON.parse(await cluster.run(name, `netq ${command} json`))
  const readInterfaces = async (name: string, time: number): Promise<object[]> =>
    (await query(name, `'agent*' show interfaces around ${time}`)).link
  /** Resolves to the HTTP status. The package's own Node is the client, because the machines have no curl. */
  const sendAnonymousQuery = async () => {
    const options = {
      host: cluster.set.getMachine('ts01').address,
      port: QUERY_HTTPS_PORT,
      localAddress: STRANGER,
      method: 'POST',
      path: '/v1/show',
      rejectUnauthorized: false,
      agent: false,
    }
    const body = JSON.stringify({ question: 'agents', args: {} })
    const script = `https.request(${JSON.stringify(options)}, (r) => console.log(r.resume().statusCode)).end(${JSON.stringify(body)})`
    return (await cluster.run('ts01', `/usr/lib/netq/node -e '${script}'`)).trim()
  }

  /** Changes a replicated setting through each server, whichever release it and the master run. */
  const expectSettingsToReplicate = async () => {
    for (const writer of SERVERS)
      for (const probes of ['on', 'off']) {
        await cluster.run(writer, `netq set probes ${probes}`)
        await Promise.all(
          SERVERS.map((reader) =>
            expect.poll(() => query(reader, 'config ts show probes')).toMatchObject({ probes }),
          ),
        )
      }
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'm-'))
    cluster = new MachineCluster(directory, buildCommit(previous.commit))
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

  it('keeps the cluster healthy after each server, and shows which ones are upgraded', async () => {
    const master = await cluster.findMaster()
    const upgraded: string[] = []
    for (const name of [...SERVERS.filter((server) => server !== master), master]) {
      const output = await cluster.set
        .getMachine(name)
        .install([packageFile('netq-agent'), packageFile('netq-ts')].map(ensureUncompressed))
      if (name === master) expect(output).toMatch(/hands over to|Switching over from/)
      upgraded.push(name)
      await cluster.waitUntilHealthy()
      // No server stops during the queries, and under load the checks of an old release take a whole core.
      await cluster.load.quiet()
      for (const peer of SERVERS) {
        const { report } = await query(name, `config ts show server ${cluster.set.getMachine(peer).address}`)
        const { version, protocol } = upgraded.includes(peer) ? CURRENT : previous
        expect(report, `${peer} as seen by ${name}`).toMatchObject({ version, protocol })
      }
      if (previous.protocol >= PROTOCOL_VERSIONS.alerts) await expectSettingsToReplicate()
      await cluster.load.resume()
      await cluster.load.waitForWrites()
    }
    for (const name of SERVERS) await waitForRedisUser(cluster, name)
  }, 600_000)

  it('serves the old agents and the old CLI of a node', async () => {
    expect(await cluster.run('switch', 'netq --version')).toBe(`netq ${previous.version}\n`)
    const { version, protocol } = previous
    const hostnames = ['agent1', 'agent2', 'agent3', 'switch']
    await expect
      .poll(async () => (await query('switch', 'show agents')).agents)
      .toEqual(
        expect.arrayContaining(
          hostnames.map((hostname) =>
            expect.objectContaining({ hostname, status: 'Fresh', version, protocol }),
          ),
        ),
      )
  })

  if (previous.readAccess === 'open')
    it('stays open to readers and says so, and the dry run of harden names only the stranger', async () => {
      expect(await cluster.run('ts02', 'netq config ts show server config')).toContain('Read access is open')
      const { findings } = await query('ts02', 'config ts show security')
      expect(findings).toContainEqual(expect.objectContaining({ code: 'open-read-access' }))
      await query('switch', 'show agents')
      expect(await sendAnonymousQuery()).toBe('200')
      const listLockouts = async () => {
        const plan = await cluster.run('ts02', 'netq config ts harden dry-run')
        return plan.match(/^Locked out: \S+/gm)
      }
      await expect.poll(listLockouts).toEqual([`Locked out: ${STRANGER}`])
    })
  else it('keeps refusing anonymous readers', async () => expect(await sendAnonymousQuery()).toBe('401'))

  it('recognizes the old node once read access is enrolled', async () => {
    await cluster.run('ts01', 'netq set read-access enrolled')
    await expect.poll(sendAnonymousQuery).toBe('401')
    expect((await query('switch', 'show agents')).agents).not.toEqual([])
  })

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
  })

  it('applies a .yaml file on the node only if the old release did', async () => {
    const wasIgnored = previous.version === '0.1.0'
    const { loglevel } = await query('switch', 'config show agent loglevel')
    expect(loglevel).toBe(wasIgnored ? 'info' : 'debug')
    const { err } = await cluster.set.getMachine('ts01').type('cumulus', 'netq show agents')
    expect(/^IGNORED.* switch\b/m.test(err), err).toBe(wasIgnored)
  })

  it('has started the pollers, which test and take a device from within their sandbox', async () => {
    await cluster.run('ts02', 'netq add credential lab snmp-v2c community public')
    // Nothing listens on this port.
    const add = 'netq add device 127.0.0.1 credential lab name sw1 port 16100 force'
    await cluster.waitForOutput('ts02', add, /unreachable.*Added device sw1/s)
    await cluster.waitForOutput('ts03', 'netq show agents', /^sw1 .* polled /m)
    await cluster.run('ts02', 'netq del device sw1')
  })

  it('loses and duplicates no change, and logs no error', async () => {
    await cluster.expectNothingLost()
    await cluster.expectNoErrorsLogged()
  })

  it('hardens the store once every agent can log in, and the upgraded node logs in', async () => {
    // The master's Redis restarts only as a replica, and a default hostname has no secret.
    await cluster.run(await cluster.findMaster(), 'netq config ts step-down')
    const name = join(cluster.set.getMachine('switch').root, 'etc/netq/config.d/name.yml')
    writeFileSync(name, 'netq-agent:\n  hostname: leaf01\n')
    await cluster.run('switch', 'netq config restart agent')
    const hostsWithoutLogin =
      previous.protocol < PROTOCOL_VERSIONS.logins ? ['agent1', 'agent2', 'agent3'] : []
    await expect.poll(() => query('ts01', 'show store-access')).toMatchObject({ hostsWithoutLogin })
    const harden = 'netq config ts harden yes'
    if (hostsWithoutLogin.length > 0)
      await cluster.waitForOutput('ts01', harden, /agent2 and agent3 cannot log in.*STILL OPEN/s)
    for (const host of hostsWithoutLogin)
      await cluster.waitForOutput('ts01', `netq revoke agent ${host}`, /^Revoked/)
    await cluster.waitForOutput('ts01', harden, /(?<!Left out: )set store-access enrolled/)
    await cluster.waitForOutput('ts02', 'netq show store-access', /^Store access is enrolled.*\n$/)
    expect(await cluster.run('switch', 'netq config change agent secret')).toContain('Rotated')
    await cluster.waitForOutput('switch', 'netq config show server', /connected \(master\)/)
    await cluster.waitForOutput('switch', 'netq leaf01 show agents', /^leaf01 +Fresh/m)
  })
}
