import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { skip } from '../setup/skip.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { saveLogsOnFailure } from '../support/machines.ts'
import { buildOtherVersion } from '../support/second-build.ts'
import { until } from '../support/until.ts'

const NEW = '99.0.0'
/** Maximum write gap of a planned stop of the master. A failover takes about 2 s. */
const GAP_MS = 1500

const blocker = findMachineBlocker()
let folder = ''
let cluster: MachineCluster
/** The packages to upgrade to. */
let files: readonly string[] = []

const on = (name: string) => cluster.set.getMachine(name)

if (blocker !== undefined) it('running cluster on booted machines', () => skip(blocker))
else describe('running cluster on booted machines', defineTests)

function defineTests() {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    files = buildOtherVersion(join(folder, 'second'), NEW)
    cluster = new MachineCluster(folder)
    await cluster.start()
  }, 600_000)

  afterAll(async () => {
    await cluster?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => cluster.set.machines)

  it.each([
    ['its Redis is restarted', 'systemctl restart netq-redis'],
    ['all its services are restarted', 'systemctl restart netq-appliance'],
    ['all its services are stopped', 'systemctl stop netq-appliance'],
  ])('switches over before %s', async (_, command) => {
    const master = await cluster.findMaster()
    const from = Date.now()
    expect(await on(master).system('sh', '-c', command)).toMatchObject({ status: 0 })
    await expectHandedOver(from)
    expect(await on(master).system('systemctl', 'start', 'netq-appliance')).toMatchObject({ status: 0 })
    await cluster.waitUntilHealthy()
  })

  it('switches over before the master reboots', async () => {
    const master = await cluster.findMaster()
    const from = Date.now()
    await on(master).reboot()
    await expectHandedOver(from)
    await cluster.waitUntilHealthy()
  })

  it('stops the master immediately if no replica can take over', async () => {
    const master = await cluster.findMaster()
    const others = SERVERS.filter((name) => name !== master)
    await Promise.all(others.map((name) => on(name).system('systemctl', 'stop', 'netq-appliance')))
    const from = Date.now()
    expect(await on(master).system('systemctl', 'stop', 'netq-appliance')).toMatchObject({ status: 0 })
    expect(Date.now() - from).toBeLessThan(20_000)
    await Promise.all(SERVERS.map((name) => on(name).system('systemctl', 'start', 'netq-appliance')))
    await cluster.waitUntilHealthy()
  })

  it('upgrades one server at a time, replicas first, without loss', async () => {
    const packagesOf = (name: string) => files.filter((f) => name !== 'switch' || f.includes('netq-agent'))
    const master = await cluster.findMaster()
    for (const name of [...SERVERS.filter((one) => one !== master), master]) {
      const before = await processesOf(name)
      const from = Date.now()
      const output = await on(name).install(packagesOf(name))
      if (name === master) {
        expect(output).toMatch(/hands over to|Switching over from/)
        await expectHandedOver(from)
      }
      await until(`the programs of ${name} are new, and its Redis`, async () => {
        const now = await processesOf(name)
        const same = [...now].filter(([unit, pid]) => pid === '0' || pid === before.get(unit))
        // Sentinel's configuration is unchanged, so it is not restarted.
        expect(same.map(([unit]) => unit)).toEqual(['netq-sentinel'])
        return true
      })
      await cluster.waitUntilHealthy()
    }
    await cluster.waitForOutput('switch', 'netq show agents', /^switch +Fresh /m)
    await on('switch').install(packagesOf('switch'))
    // The node must still trust a server whose certificate is issued again.
    for (const machine of SERVERS.map(on)) {
      const line = 'rm /etc/cts/door/door.pem && systemctl restart cts-auth netqd netq-gui'
      expect(await machine.system('sh', '-c', line)).toMatchObject({ status: 0 })
      await cluster.waitUntilHealthy()
    }
    await cluster.waitForOutput('switch', 'netq show agents', /^switch +Fresh /m)
    for (const machine of SERVERS.map(on)) {
      const { out } = await machine.system(
        'sh',
        '-c',
        `ps -eo user:20,args | grep -E '${SERVICES}' | grep -v grep`,
      )
      const toUser = (line: string) => (/redis-(server|sentinel)/.test(line) ? 'netq-redis' : 'netqd')
      expect(out.split('\n').filter((line) => line !== '' && !line.startsWith(`${toUser(line)} `))).toEqual(
        [],
      )
      expect((await machine.system('id', '-Gn', 'cumulus')).out).toContain('netq')
    }
    for (const name of SERVERS) {
      const { out } = await on(name).type('cumulus', 'netq config ts show server json')
      expect(out).toContain(`"${on(name).address}"`)
      expect((await on(name).system('grep', '-c', 'tcp-keepalive 31', CONF)).out).toBe('1\n')
      expect((await on(name).system('cat', '/etc/app-release')).out).toContain(NEW)
      await cluster.waitForOutput(name, 'netq switch show storage', /^switch +20\d\d-/m)
      const before = await on(name).type('cumulus', 'netq show agents around 1h')
      expect(before.out + before.err).toMatch(/No history for .*: history on this server starts at /)
    }
    await cluster.waitUntilHealthy()
  }, 600_000)

  it('holds new hosts for approval, and admits them when enrollment is open', async () => {
    await cluster.run('ts01', 'netq set enrollment approve')
    expect(await on('switch').system('hostname', 'leaf07')).toMatchObject({ status: 0 })
    for (const name of SERVERS) await cluster.waitForOutput(name, 'netq show enrollment', /^leaf07 /m)
    await cluster.run('ts02', 'netq set enrollment open')
    for (const name of SERVERS)
      await cluster.waitForOutput(name, 'netq leaf07 show agents', /^leaf07 +Fresh /m)
    expect(await on('switch').system('hostname', 'switch')).toMatchObject({ status: 0 })
    await cluster.waitForOutput('ts03', 'netq switch show agents', /^switch +Fresh /m)
  })

  it('reconnects a restarted Redis and its clients as their real users', async () => {
    const master = await cluster.findMaster()
    const replica = SERVERS.find((name) => name !== master)!
    await on(replica).system('systemctl', 'restart', 'netq-redis')
    for (const unit of ['netqd', 'netq-notifier', 'netq-history', 'netq-stats-pushd'])
      expect(await on(replica).system('systemctl', 'restart', unit)).toMatchObject({ status: 0 })
    await cluster.waitUntilHealthy()
    await cluster.waitForOutput(replica, 'netq switch show agents', /^switch +Fresh /m)
    expect(await on(replica).system('cts-backup')).toMatchObject({ status: 0 })
  })

  it('has every change once and logged no error', async () => {
    await cluster.expectNothingLost()
    const { out } = await on('ts01').type('cumulus', 'netq switch show agents')
    expect(out).toMatch(/^switch +Fresh /m)
    await cluster.expectNoErrorsLogged()
  })
}

const CONF = '/etc/cts/run/redis/redis_6379.conf'
/** Processes that run unprivileged. */
const SERVICES =
  'redis-server|redis-sentinel|netqd.js|netq-notifier.js|netq-history.js|netq-stats-pushd.js|influxd'
const UNITS = [
  'cts-auth',
  'netqd',
  'netq-notifier',
  'netq-history',
  'netq-stats-pushd',
  'netq-redis',
  'netq-sentinel',
]

async function processesOf(name: string): Promise<Map<string, string>> {
  const pids = new Map<string, string>()
  for (const unit of UNITS) {
    const { out } = await on(name).system('systemctl', 'show', '--property=MainPID', '--value', unit)
    pids.set(unit, out.trim())
  }
  return pids
}

/**
 * Expects the last master change to be a short switchover.
 * @param from time of the request, in milliseconds since the epoch
 */
async function expectHandedOver(from: number): Promise<void> {
  await cluster.load.waitForWrites()
  const gap = await cluster.load.longestGap(from, Date.now())
  const machine = cluster.set.machines.find(({ on, name }) => on && name !== 'switch')!
  await until('the history has it', async () => {
    const { out } = await machine.type('cumulus', 'netq config ts show history json')
    const [last] = (JSON.parse(out) as { changes: { why: string; time: number }[] }).changes
    expect(last!.time * 1000).toBeGreaterThan(from)
    expect(last!.why).toBe('switchover')
    return true
  })
  process.stderr.write(`no change was acknowledged for ${gap} ms\n`)
  expect(gap).toBeLessThan(GAP_MS)
}
