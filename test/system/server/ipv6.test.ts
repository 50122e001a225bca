import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { enterNetworkNamespace } from '../../../lab/cluster/enter-namespace.ts'
import { installFakePam, PASSWORD } from '../../../lab/cluster/fake-pam.ts'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import {
  AGENTS_ADDRESS,
  findNetworkBlocker,
  type LabNetwork,
  SPARE_ADDRESS,
  toLayoutAddress,
} from '../../../lab/cluster/netns.ts'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { LabServer } from '../../../lab/cluster/server.ts'
import { goToPage, logIn, openBrowser, openPage } from '../../../lab/util/browser.ts'
import { BUNDLE_DIR, createChildProcessSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { skip } from '../../setup/skip.ts'
import { needsBrowser } from '../../support/browser.ts'
import { readServerCards } from '../../support/console.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { useSharedFixture } from '../../support/shared-fixture.ts'
import { until } from '../../support/until.ts'

const LAYOUT = { ipv6: true }
const NODE_ADDRESS = toLayoutAddress(AGENTS_ADDRESS, LAYOUT)
const LOAD = { kind: 'agent', count: 2 } as const

let rig: FailoverRig
let network: LabNetwork

/** Three valid spellings, none of them canonical. */
const respell = ([a = '', b = '', c = '']: readonly string[]) => [
  a.toUpperCase(),
  `[${b}]`,
  c.replace(':0:', '::000'),
]

useSharedFixture({
  start: async () => {
    const blocker = findNetworkBlocker()
    if (blocker !== undefined)
      skip(blocker)
      // As in the packages, no address is configured: cts-auth finds it in the server list, and restarts.
    ;({ rig, network } = FailoverRig.inNamespaces(LAYOUT, () => ({ NETQ_ADDRESS: '' })))
    await rig.cluster.start()
    await rig.formWithRestarts(respell(rig.addresses))
  },
  stop: async () => rig?.stop(),
})

test('forms a cluster from any spelling of the addresses, and finds a server by any spelling', async () => {
  expect(await rig.waitForRoles()).toEqual(rig.addresses)
  const [, second] = rig.addresses
  const show = rig.cluster.netq('ts01', 'config', 'ts', 'show', 'server', second.toUpperCase())
  expect(await expectSuccess(show)).toMatch(/^Held back +-$/m)
  expect(await expectSuccess(rig.add('ts01'))).toContain('The server list is already')
})

test("a node's agent reports, and its netqd relays queries", async () => {
  const { cluster } = rig
  await Promise.all(cluster.servers.map((server) => server.ensureNetqd()))
  await expectSuccess(cluster.netq(undefined, 'config', 'add', 'server', ...respell(rig.addresses)))
  expect(readFileSync(cluster.node.netqConfig, 'utf8')).toContain(`- ${rig.addresses[2]}\n`)
  const services = createChildProcessSupervisor(cluster.node, process.env, network.inside(NODE_ADDRESS))
  onTestFinished(async () => void (await Promise.all([services.stop('netq-agent'), services.stop('netqd')])))
  await Promise.all([services.start('netq-agent'), services.start('netqd')])
  await until(
    'the node is accepted',
    async () => (await cluster.netq('ts01', 'accept', 'agent', '*', 'yes')).status === 0,
  )
  await until("the node's address is shown", async () => {
    const out = await expectSuccess(cluster.netq('node', 'show', 'ipv6', 'addresses'))
    return out.includes(`${NODE_ADDRESS}/64`)
  })
  expect(await expectSuccess(cluster.netq('node', 'show', 'agents'))).toContain('Fresh')
  // The pins of the replicas are published by the master.
  const pins = readFileSync(cluster.node.agentServers, 'utf8')
  for (const address of rig.addresses) expect(pins).toContain(`${address} `)
})

test('the console redirects to HTTPS, logs in, and links to the other servers', async () => {
  needsBrowser()
  const [first, second] = rig.addresses
  const server = rig.getServer(first)
  installFakePam(PASSWORD, server.paths)
  await server.services.start('netq-gui')
  onTestFinished(() => server.services.stop('netq-gui'))
  const leave = await enterNetworkNamespace(network.namespacePath(NODE_ADDRESS))
  const browser = await openBrowser(join(rig.cluster.folder, 'browser')).finally(leave)
  onTestFinished(() => browser.close())
  let opened: Awaited<ReturnType<typeof openPage>> | undefined
  await until('the console responds', async () => {
    opened = await openPage(browser, `http://[${first}]:${CONSOLE_PLAIN_PORT}`)
    return true
  })
  const { page, errors } = opened!
  expect(new URL(page.url()).origin).toBe(new URL(`https://[${first}]:${CONSOLE_PORT}`).origin)
  await logIn(page, 'root', PASSWORD)
  await goToPage(page, 'Cluster')
  const expected = rig.addresses.map((ip) => `${ip} ${ip === first ? 'master' : 'replica'} ok`)
  await expect.poll(() => readServerCards(page), { timeout: 60_000 }).toEqual(expected)
  const overflow =
    '[...document.querySelectorAll("li.server")].map((card) => card.scrollWidth - card.clientWidth)'
  expect(await page.evaluate(overflow)).toEqual([0, 0, 0])
  await server.services.stop('netq-gui')
  await page.locator(`a[href="https://[${second}]:${CONSOLE_PORT}/cluster"]`).first().waitFor()
  expect(readFileSync(server.paths.logs['netq-gui'], 'utf8')).toContain(`root logged in from ${NODE_ADDRESS}`)
  expect(errors).toEqual([])
})

test('creates a backup, and a support archive that tar can open by name', async () => {
  const { address, paths } = rig.cluster.getServer('ts01')
  await expectSuccess(rig.cluster.netq('ts01', 'config', 'ts', 'backup'))
  expect(readdirSync(paths.backup)).toContainEqual(expect.stringMatching(/^appendonly\.aof_master_/))
  const argv = [...network.inside(address), process.execPath, join(BUNDLE_DIR, 'cts-support.js')]
  await expectSuccess(
    spawnCommand(argv, { ...process.env, NETQ_ROOT: paths.root, NETQ_ADDRESS: address }).done,
  )
  const [archive = ''] = readdirSync(paths.support)
  const extract = ['env', '-C', paths.support, 'tar', '-xzOf', archive, '--wildcards', '*/routes-ipv6.txt']
  expect(await expectSuccess(spawnCommand(extract, process.env).done)).toContain('::/64 dev eth0')
})

test('loses nothing when the master is killed, and when the next one goes silent', async () => {
  const [first, ...replicas] = await rig.waitForRoles()
  // Sentinel alone would take a minute, so the failovers are due to the master-loss detector.
  const slowDown = (ip: string) =>
    rig.sentinel(ip, 'SENTINEL', 'SET', SENTINEL_MASTER_NAME, 'down-after-milliseconds', '60000')
  await Promise.all(rig.addresses.map(slowDown))
  const load = await rig.load(LOAD)
  await rig.getServer(first).kill()
  await rig.waitForPromotion(...replicas)
  await rig.load(LOAD)
  await rig.getServer(first).start()
  const [second, ...others] = await rig.waitForRoles()
  await slowDown(first)
  network.silence(second)
  await rig.waitForPromotion(...others)
  await rig.load(LOAD)
  network.reconnect(second)
  await rig.waitForRoles()
  await rig.expectNothingLost(load)
})

test('changes the master and replaces a server without losing anything', async () => {
  const [master, next, third] = await rig.waitForRoles()
  const { cluster } = rig
  const { name } = rig.getServer(next)
  const load = await rig.load(LOAD)
  await expectSuccess(rig.add(name, respell([next, master, third])))
  expect(await rig.waitUntilHealthy()).toBe(next)

  const address = toLayoutAddress(SPARE_ADDRESS, LAYOUT)
  const spare = new LabServer('ts04', address, join(cluster.folder, 'ts04'), network.inside(address))
  spare.startsNetqdOnDemand = true
  await rig.getServer(third).kill()
  cluster.servers.splice(cluster.addresses.indexOf(third), 1, spare)
  await cluster.start()
  await cluster.waitUntilResponsive('ts04')
  await rig.add('ts04', [next, master, address])
  expect(await expectSuccess(rig.add(name, [next, master, address]))).toContain(
    `${address} replaces ${third}.`,
  )
  expect(await rig.waitUntilHealthy()).toBe(next)
  await rig.expectNothingLost(load)
})
