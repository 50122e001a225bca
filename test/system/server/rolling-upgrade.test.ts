import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { buildCommit } from '../../../lab/cluster/commit-build.ts'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { LabServer } from '../../../lab/cluster/server.ts'
import { readServiceSecrets } from '../../../src/base/config/secrets.ts'
import { listDirectory } from '../../../src/base/platform/files.ts'
import { BUNDLE_DIR } from '../../../src/base/platform/install-location.ts'
import { PinnedPool } from '../../../src/http/client/pinned-pool.ts'
import { sendRequest } from '../../../src/http/client/request.ts'
import { QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { connectAsReader } from '../../../src/store/client/local-connection.ts'
import { TestCluster } from '../../support/cluster.ts'
import type { FakeNodes } from '../../support/fake-nodes.ts'
import { Load } from '../../support/load.ts'
import { startOneLinkNode } from '../../support/one-link-node.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { LAST_RELEASE } from '../../support/release.ts'
import { until } from '../../support/until.ts'
import { hardenLastRelease, waitForStoreRestart } from '../../support/upgrade.ts'

// Real servers and agents of the last release. test/machines/rolling-upgrade.test.ts upgrades its packages.

const NAMES = ['ts01', 'ts02', 'ts03']
/** What a package upgrade restarts. Redis and Sentinel keep running. */
const DAEMONS = ['netq-notifier', 'netqd', 'cts-auth'] as const
/** The settings whose keys the migration changes. */
const SETTINGS = ['show snapshot', 'show blueprint', 'show enrollment', 'show limits']
const CABLE_COUNT = 6

const receiver = new WebhookReceiver()
const upgraded = new Set<string>()
let release: ReturnType<typeof buildCommit>
let cluster: TestCluster
let nodes: FakeNodes
let load: Load
let enrollmentToken: string
let settings: string[]
let pulledCables = 0

/** Runs the CLI of the release that the server has. */
function netq(name: string, line: string, ...lastWords: string[]) {
  const words = [...line.split(' '), ...lastWords]
  if (upgraded.has(name)) return cluster.netq(name, ...words)
  const environment = { ...process.env, NETQ_ROOT: cluster.getServer(name).paths.root }
  return spawnCommand([process.execPath, release.program, ...words], environment).done
}

async function run(name: string, line: string, ...lastWords: string[]): Promise<string> {
  const { out, err, status } = await netq(name, line, ...lastWords)
  if (status !== 0) throw new Error(`netq ${line} on ${name}: ${out}${err}`)
  return out
}

const waitForOutput = (name: string, line: string, pattern: RegExp) =>
  until(`netq ${line} on ${name} matches ${pattern}`, async () => {
    const { out, err } = await netq(name, line)
    if (!pattern.test(out)) throw new Error(out + err)
    return true
  })

async function waitUntilInOrder(): Promise<void> {
  for (const name of NAMES) await waitForOutput(name, 'config ts check', /^in order/)
}

/** Without the ages, which change. */
const readSettings = (name: string) =>
  Promise.all(
    SETTINGS.map(async (line) => (await run(name, line)).replace(/\b([\d.]+[a-z]+:?)+( ago)?\b| +|-+/g, '')),
  )

async function readFormat(name: string): Promise<string | null> {
  const { paths } = cluster.getServer(name)
  const { reader, prefix } = readServiceSecrets(paths)!
  const redis = await connectAsReader({ paths, commandMs: 10_000 }, reader)
  return redis.hget(buildStoreKeys(prefix).cluster, 'format').finally(() => redis.disconnect())
}

function install(name: string, programs: string): LabServer {
  const { address, paths } = cluster.getServer(name)
  const server = new LabServer(name, address, paths.root, [], {}, programs)
  server.extras = ['netq-notifier']
  cluster.servers[NAMES.indexOf(name)] = server
  return server
}

async function upgrade(name: string): Promise<void> {
  for (const daemon of DAEMONS) await cluster.getServer(name).services.stop(daemon)
  upgraded.add(name)
  await install(name, BUNDLE_DIR).start()
}

async function upgradeAndSettle(name: string): Promise<void> {
  await upgrade(name)
  await waitForStoreRestart((line) => run(name, line), cluster.getServer(name).address)
  await waitUntilInOrder()
}

/** Runs the upgrade check as the packages do: from the standard input, beside the installed CLI. */
function runUpgradeCheck(name: string) {
  const bin = join(cluster.folder, 'bin')
  mkdirSync(bin, { recursive: true })
  const cli = `#!/bin/sh\nexec ${process.execPath} ${release.program} "$@"\n`
  writeFileSync(join(bin, 'netq'), cli, { mode: 0o755 })
  const script = `${process.execPath} --input-type=module <${BUNDLE_DIR}/netq-upgrade-check.js`
  const environment = { PATH: `${bin}:${process.env.PATH}`, NETQ_ROOT: cluster.getServer(name).paths.root }
  return spawnCommand(['sh', '-c', script], environment).done
}

async function makeMaster(name: string): Promise<void> {
  const master = await cluster.master()
  const { address } = cluster.getServer(name)
  const order = [address, ...cluster.addresses.filter((other) => other !== address)]
  if (master.name !== name) await run(master.name, `config ts add server ${order.join(' ')}`)
  await waitUntilInOrder()
  expect((await cluster.master()).name).toBe(name)
}

/** Resolves to the HTTP status. */
async function queryAnonymously(): Promise<number | undefined> {
  const pool = new PinnedPool({ connectMs: 5000, maxKeepAliveSockets: 0 })
  const destination = pool.getDestination(cluster.addresses[0]!, QUERY_HTTPS_PORT, () => {})
  const response = await sendRequest(destination, {
    path: '/v1/show',
    json: { question: 'agents', args: {} },
  })
  return response.resume().statusCode
}

const listPages = (cable: number) =>
  receiver.events.filter(({ message }) => message.includes(`leaf0${cable} swp1`))

async function expectPulledCableToPage(): Promise<void> {
  const cable = ++pulledCables
  nodes.nodes[cable - 1]!.set(0, 'down')
  await until(`cable ${cable} pages`, () => listPages(cable).length > 0)
}

async function expectToSurviveLossOf(name: string): Promise<void> {
  const server = cluster.getServer(name)
  await server.kill()
  await load.waitForWrites()
  await expectPulledCableToPage()
  await server.restart()
  await waitUntilInOrder()
}

beforeAll(async () => {
  release = buildCommit(LAST_RELEASE.commit)
  cluster = new TestCluster()
  for (const name of NAMES) install(name, release.programs)
  await Promise.all([receiver.start(), cluster.form()])
  // The agents are upgraded after the servers.
  const lastRelease = await import(join(release.checkout, 'test/support/fake-nodes.ts'))
  nodes = await lastRelease.FakeNodes.start(cluster, CABLE_COUNT, 2)
  const folder = join(cluster.folder, 'load')
  load = new Load({ kind: 'agent', count: 1, servers: cluster.addresses, folder, checkout: release.checkout })
  load.start()
  await load.waitForWrites()
  const blueprint = join(cluster.folder, 'plan.dot')
  writeFileSync(blueprint, 'graph g { "agent1":"swp1" -- "agent1":"swp2" }')
  enrollmentToken = (await run('ts01', 'add enrollment-token rack7')).trim()
  for (const line of [
    'add snapshot before',
    `add blueprint ${blueprint}`,
    'set enrollment token',
    'set limit audit-days 365',
  ])
    await run('ts01', line)
  await run('ts01', `add channel webhook hook url ${receiver.url} secret`, SECRET)
  settings = await readSettings('ts01')
  await waitForOutput('ts01', 'show alerts json', /"current": ?true/)
}, 900_000)

afterAll(async () => {
  await Promise.all([load?.stop(), nodes?.stop()])
  await cluster?.end()
  await receiver.stop()
})

test('the upgrade check names the peers and an anonymous reader, and passes after hardening', async () => {
  await run('ts01', 'set read-access open')
  await until('an anonymous query is answered', async () => (await queryAnonymously()) === 200)
  const { out, err, status } = await runUpgradeCheck('ts02')
  expect([status, err]).toEqual([1, ''])
  expect(out.match(/\S+(?= runs 0\.5\.0, and is not hardened)/g)).toEqual(
    ['ts01', 'ts03'].map((name) => cluster.getServer(name).address),
  )
  expect(out).toMatch(/^Clients that query without credentials: 127\./m)
  await hardenLastRelease((line) => run('ts01', line))
  expect(await runUpgradeCheck('ts02')).toEqual({ out: '', err: '', status: 0 })
  await load.waitForWrites()
})

test('with one upgraded replica, the cluster survives the loss of its master', async () => {
  await upgradeAndSettle('ts02')
  expect(await readSettings('ts02')).toEqual(settings)
  await expectToSurviveLossOf('ts01')
})

test('an upgraded master keeps the format, and pages if no other server can', async () => {
  await makeMaster('ts02')
  const others = [cluster.getServer('ts01'), cluster.getServer('ts03')]
  for (const { services } of others) await services.stop('netq-notifier')
  await expectPulledCableToPage()
  for (const { services } of others) await services.start('netq-notifier')
  expect(await readFormat('ts02')).toBe('1')
})

test('settings wait for the upgrade, but alerts can be acknowledged and silenced', async () => {
  // The last release reports any refusal by the master as a failure.
  for (const [name, status] of Object.entries({ ts01: 3, ts02: 1 }))
    expect(await netq(name, 'add snapshot during')).toMatchObject({
      status,
      err: expect.stringMatching(/an earlier release\. Nothing was changed\. Upgrade all servers first/),
    })
  const { alerts } = JSON.parse(await run('ts02', 'show alerts json'))
  await run('ts01', `ack alert ${alerts[0].id}`)
  await run('ts01', 'silence spine01 for 1h')
  await run('ts02', 'silence spine02 for 1h')
  expect(await readSettings('ts02')).toEqual(settings)
})

test('the servers of the last release survive the loss of an upgraded master', async () => {
  await expectToSurviveLossOf('ts02')
})

test('with two upgraded servers, the third still takes part in a failover', async () => {
  await upgradeAndSettle('ts03')
  await makeMaster('ts03')
  await expectToSurviveLossOf('ts03')
  expect(await Promise.all(NAMES.map(readFormat))).toEqual(['1', '1', '1'])
})

test('the last upgrade starts the migration, which survives the loss of the master', async () => {
  await makeMaster('ts02')
  const log = cluster.getServer('ts02').paths.logs['cts-auth']
  await upgrade('ts01')
  await expect.poll(() => readFileSync(log, 'utf8'), { interval: 10 }).toContain('migrate: backing up')
  await expectToSurviveLossOf('ts02')
  for (const name of NAMES) await expect.poll(() => readFormat(name)).toBe('2')
  const backups = cluster.servers.flatMap(({ paths: { archive } }) =>
    listDirectory(archive).flatMap((name) => listDirectory(join(archive, name))),
  )
  expect(backups).toContainEqual(expect.stringMatching(/^appendonly\.aof_master_.*\.gz$/))
})

test('the migrated cluster has its settings, enrolls a host by token, and survives the loss of its master', async () => {
  for (const name of NAMES) expect(await readSettings(name)).toEqual(settings)
  await run('ts01', 'add snapshot after')
  await makeMaster('ts01')
  const { node } = cluster
  await cluster.netq(
    undefined,
    'config',
    'add',
    'server',
    ...cluster.addresses,
    'token',
    enrollmentToken,
    'yes',
  )
  startOneLinkNode(cluster, 'leaf99', node.root, 'swp1')
  await waitForOutput('ts01', 'show agents', /^leaf99 +Fresh/m)
  await expectToSurviveLossOf('ts01')
})

test('no acknowledged change was lost or duplicated, and each cable paged once', async () => {
  await load.quiet()
  await until('everything is acknowledged', () => load.complete())
  for (const server of cluster.servers)
    await expect.poll(() => load.check(server)).toMatchObject({ lost: 0, duplicated: 0, faults: [] })
  const ids = Array.from(
    { length: CABLE_COUNT },
    (_, i) => new Set(listPages(i + 1).map(({ id }) => id)).size,
  )
  expect(ids).toEqual(Array(CABLE_COUNT).fill(1))
})
