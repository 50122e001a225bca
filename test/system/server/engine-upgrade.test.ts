/** Follows docs/operations/os-upgrade.md from the system's Redis 7.0 to conda-forge's Redis 8. */
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { LabCluster } from '../../../lab/cluster/cluster.ts'
import { ensureEngine } from '../../../scripts/engines.mjs'
import { AOF_DIRECTORY } from '../../../src/store/aof/format.ts'
import { REPLICA_USER } from '../../../src/store/client/constants.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { runOn } from '../../support/backups.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import type { Load } from '../../support/load.ts'
import { until } from '../../support/until.ts'

const ROOT = join(import.meta.dirname, '../../..')
const INSTALL_TIMEOUT_MS = 660_000
const REDIS_7 = '/usr/bin'

let redis8: string
let rig: FailoverRig
let hasPassed = false
beforeAll(async () => {
  redis8 = await ensureEngine(ROOT, 'redis8')
}, INSTALL_TIMEOUT_MS)
afterEach(({ task }) => {
  hasPassed = task.result?.state !== 'fail'
})
afterAll(() => rig?.stop())

/** A link at the front of the server's PATH, which stands for its installed packages. */
const toEngineLink = (folder: string, ip: string) => join(folder, `engine-${ip}`)

function install(ip: string, programs: string): void {
  const link = toEngineLink(rig.cluster.folder, ip)
  rmSync(link, { force: true })
  symlinkSync(programs, link)
}

async function form(engines: readonly string[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 't-'))
  const environment = (ip: string) => ({ PATH: `${toEngineLink(folder, ip)}:${process.env.PATH}` })
  const cluster = new LabCluster(
    folder,
    freshAddresses(),
    join(ROOT, 'dist/netq.cjs'),
    undefined,
    environment,
  )
  rig = new FailoverRig(folder, cluster)
  for (const [i, ip] of rig.addresses.entries()) install(ip, engines[i]!)
  await rig.form()
}

/** Returns the addresses of a cluster whose first server is the master. It is reused if its engines fit. */
async function ensureCluster(...engines: string[]) {
  const hasEngine = (ip: string, i: number) =>
    readlinkSync(toEngineLink(rig.cluster.folder, ip)) === engines[i]
  const fits =
    hasPassed && rig.addresses.every(hasEngine) && (await rig.waitForRoles())[0] === rig.addresses[0]
  if (!fits) {
    await rig?.stop()
    await form(engines)
  }
  expect(await rig.info(rig.addresses[0], 'server', 'redis_version')).toMatch(/^7\.0\./)
  return rig.addresses
}

async function rebootWith(ip: string, programs: string): Promise<void> {
  await rig.getServer(ip).stop()
  install(ip, programs)
  await rig.getServer(ip).start()
}

const ts = (ip: string, ...args: string[]) =>
  rig.cluster.netq(rig.getServer(ip).name, 'config', 'ts', ...args)
const tsJson = async (ip: string, ...args: string[]) => JSON.parse((await ts(ip, ...args, 'json')).out)

/** Waits until `check` has this exit status, and tells the operator to upgrade these servers in turn. */
async function expectCheck(ip: string, exit: number, upgrade?: string[]): Promise<void> {
  await until(`check exits with ${exit}`, async () => {
    const health = await tsJson(ip, 'check')
    const steps = health.reasons.find(({ code }) => code === 'engines-mixed')?.facts.upgrade
    expect([health.exit, steps?.map(({ server }) => server)]).toEqual([exit, upgrade])
    return true
  })
}

async function waitForWrites(load: Load): Promise<void> {
  const before = await load.acknowledged()
  await until('changes are acknowledged', async () => (await load.acknowledged()) > before + 30)
}

/** Disconnects one replica, so that the next acknowledged changes reach only the other. */
async function leaveBehind(replica: string, master: string, load: Load): Promise<void> {
  await rig.redis(master, 'ACL', 'SETUSER', REPLICA_USER, 'off')
  await rig.redis(replica, 'CLIENT', 'KILL', 'TYPE', 'master')
  await waitForWrites(load)
}

const readLog = (ip: string) => readFileSync(rig.getServer(ip).paths.logs['cts-auth'], 'utf8')

// The first and the third test each leave the engines with which the next one starts.

test("the newer engine's backup restores only there, and its server can go back to the older engine", async () => {
  const [a, b] = await ensureCluster(REDIS_7, redis8, REDIS_7)
  const { paths } = rig.getServer(b)
  vi.stubEnv('PATH', `${redis8}:${process.env.PATH}`)
  await until('the replica has made a backup', async () => {
    expect(await runOn(rig.getServer(b), 'cts-backup')).toMatchObject({ status: 0 })
    return true
  })
  vi.unstubAllEnvs()
  const backup = join(paths.backup, readdirSync(paths.backup).find((name) => name.endsWith('.gz'))!)
  const refused = await ts(a, 'restore', backup, 'yes')
  expect(refused.status).not.toBe(0)
  expect(refused.out + refused.err).toContain('created by a newer version of Redis')
  expect((await ts(b, 'restore', backup, 'yes')).status).toBe(0)

  await rebootWith(b, REDIS_7)
  expect(await rig.waitUntilHealthy()).toBe(a)
  expect(readLog(b)).toContain('the Redis data on disk needs a newer Redis or Valkey')
  await expectCheck(b, 0)
})

test('upgrades one server at a time, with failovers to the newer engine in the middle, and loses nothing', async () => {
  const [a, b, c] = await ensureCluster(REDIS_7, REDIS_7, REDIS_7)
  const load = await rig.load({ kind: 'agent', count: 3 })
  await expectCheck(a, 0)

  await rebootWith(b, redis8)
  await rig.waitForRoles()
  await expectCheck(a, 1, [c, a])
  const { servers } = await tsJson(a, 'show', 'server')
  expect(servers.map(({ engine }) => `${engine.name} ${engine.version[0]}`)).toEqual([
    'redis 7',
    'redis 8',
    'redis 7',
  ])
  expect((await ts(a, 'show', 'server')).out).toMatch(
    new RegExp(`Engines: Redis 7\\S+ on ${a}, Redis 8\\S+ on ${b}`),
  )
  expect((await ts(a, 'show', 'server', c)).out).toMatch(/^Engine +Redis 7\.0\.\d+, RDB format 10$/m)

  // Neither a new order nor a step-down makes the only upgraded server the master, although it is next.
  expect((await rig.add('ts01', [b, a, c, 'dry-run'])).status).toBe(1)
  const reordered = await rig.add('ts01', [b, a, c])
  expect(reordered).toMatchObject({ status: 1, out: expect.stringContaining('cannot load a full sync') })
  expect((await ts(a, 'step-down')).status).toBe(0)
  await rebootWith(a, REDIS_7)
  expect((await rig.waitForRoles())[0]).toBe(c)

  // Only the upgraded server has the last changes. It takes over, and hands the role back.
  await leaveBehind(a, c, load)
  await rig.getServer(c).kill()
  await rig.waitForPromotion(a)
  expect(readLog(b)).toMatch(new RegExp(`take-over: [^]*switching over to ${a}`))
  await waitForWrites(load)
  await rig.getServer(c).start()
  expect((await rig.waitForRoles())[0]).toBe(a)

  // The same happens if the master hangs, so that Sentinel chooses its successor.
  await leaveBehind(c, a, load)
  await rig.pause(a, 'redis')
  await rig.waitForPromotion(c)
  expect(rig.sentinelLogs()).toContain(`+promoted-slave slave ${b}:`)
  await waitForWrites(load)
  await rig.getServer(a).kill()

  await rebootWith(a, redis8)
  expect((await rig.waitForRoles())[0]).toBe(c)
  await expectCheck(b, 1, [c])
  expect(await ts(c, 'step-down')).toMatchObject({
    status: 0,
    out: expect.stringContaining(`Install that version on ${c} before its Redis restarts`),
  })
  await rebootWith(c, redis8)
  expect((await rig.waitForRoles())[0]).toBe(a)
  await expectCheck(a, 0)
  await waitForWrites(load)
  await rig.expectNothingLost(load)
})

test('replicas that a failed sync has emptied keep their copy if the master then loses its disk', async () => {
  const [a, b, c] = await ensureCluster(REDIS_7, redis8, REDIS_7)
  const load = await rig.load({ kind: 'agent', count: 3 })
  // Agents can send their recent changes again, but a setting exists only in the store.
  expect((await rig.cluster.netq(rig.getServer(a).name, 'set', 'probes', 'on')).status).toBe(0)
  await leaveBehind(c, a, load)
  await load.quiet()
  await until('everything is acknowledged', () => load.complete())
  await rig.getServer(c).kill()
  await Promise.all([a, b].map((ip) => rig.getServer(ip).kill()))
  await Promise.all([b, c].map((ip) => rig.getServer(ip).start()))
  await rig.waitForPromotion(b)
  await rig.getServer(a).start()
  for (const ip of [a, c]) await expect.poll(() => rig.info(ip, 'replication', 'slave_priority')).toBe('0')

  await rig.getServer(b).kill()
  rmSync(join(rig.getServer(b).paths.redisData, AOF_DIRECTORY), { recursive: true })
  await rig.getServer(b).start()
  expect((await rig.waitForRoles())[0]).toBe(a)
  expect(await tsJson(b, 'show', 'probes')).toMatchObject({ probes: 'on' })
  await rig.expectNothingLost(load)
})

test('replicas that cannot load the only current copy say so, and recover when they are upgraded', async () => {
  const [a, b, c] = await ensureCluster(REDIS_7, redis8, REDIS_7)
  const load = await rig.load({ kind: 'agent', count: 3 })
  await leaveBehind(c, a, load)
  await rig.getServer(c).kill()
  await Promise.all([a, b].map((ip) => rig.getServer(ip).kill()))
  await Promise.all([b, c].map((ip) => rig.getServer(ip).start()))
  await rig.waitForPromotion(b)
  await rig.getServer(a).start()

  await expect
    .poll(() => rig.showServers('ts02'))
    .toEqual([
      `${a} replica ${b} cannot load sync`,
      `${b} master ${b} no writes: no replica`,
      `${c} replica ${b} cannot load sync`,
    ])
  await expectCheck(b, 2, [a, c])
  expect((await ts(c, 'show', 'server')).out).toMatch(new RegExp(`WARNING: .* Install that version on ${a} `))
  // The failed sync has emptied the replica, so Sentinel must never promote it.
  expect(await rig.redis(c, 'DBSIZE')).toBe('0')
  await expect.poll(() => rig.info(c, 'replication', 'slave_priority')).toBe('0')

  await rebootWith(a, redis8)
  await waitForWrites(load)
  await expectCheck(b, 1, [c])
  await rebootWith(c, redis8)
  expect(await rig.waitUntilHealthy()).toBe(b)
  await expectCheck(b, 0)
  await rig.expectNothingLost(load)
})
