import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { createSystemdNotifier } from '../../../src/base/platform/daemon/sd-notify.ts'
import { ShutdownHooks } from '../../../src/base/platform/daemon/shutdown-hooks.ts'
import { createChildProcessSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { ClusterState } from '../../../src/cluster/peers/cluster-state.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { connectAsAdmin } from '../../../src/store/client/admin-connection.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { readAuditLog } from '../../../src/store/read/audit-log.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

/** Loads a second copy of the product, whose registry has one more setting. The static imports lack it. */
async function loadWithNewSetting() {
  const { defineScalarSetting } = await import('../../../src/settings/framework/scalar-setting.ts?copy=1')
  const { SCALAR_SETTINGS } = await import('../../../src/settings/scalar-settings.ts?copy=1')
  SCALAR_SETTINGS.push(
    defineScalarSetting({
      name: 'night-mode',
      restore: 'adopt',
      values: ['dim', 'dark', 'off'],
      default: 'dim',
      commands: { set: 'Set the night mode', show: 'Show the night mode', example: 'dark' },
      guide: 'guides/console.md',
    }),
  )
  return {
    ...(await import('../../../src/app/cts-auth.ts?copy=1')),
    ...(await import('../../../src/cli/main.ts?copy=1')),
    ...(await import('../../../src/cluster/peers/client.ts?copy=1')),
    ...(await import('../../../src/cluster/peers/server.ts?copy=1')),
  }
}

const [address] = freshAddresses()
const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'setting-')))
const log = { debug() {}, info() {}, warning() {}, error() {} }
let product: Awaited<ReturnType<typeof loadWithNewSetting>>
let daemon: InstanceType<typeof product.ClusterDaemon>

beforeAll(async () => {
  product = await loadWithNewSetting()
  daemon = new product.ClusterDaemon({
    paths,
    configuredAddress: address,
    log,
    systemd: createSystemdNotifier({}),
    shutdownHooks: new ShutdownHooks(),
    restart() {},
  })
  await daemon.start()
})
afterAll(async () => {
  await daemon?.stop()
  for (const name of ['sentinel', 'redis'] as const) await createChildProcessSupervisor(paths).stop(name)
  rmSync(paths.root, { recursive: true, force: true })
})

async function netq(line: string) {
  const chunks: string[] = []
  const write = async (text: string) => void chunks.push(text)
  const status = await product.runCommandLine(
    line.split(' '),
    { NETQ_ROOT: paths.root },
    { out: write, err: write },
  )
  return { status, output: chunks.join('') }
}

it('one declaration gives a setting its commands, routes, access rule, audit entries and storage', async () => {
  const show = async () => (await netq('show night-mode')).output
  await until(
    'a new store has the default',
    async () => (await show()) === 'The night-mode setting is dim.\n',
  )
  expect((await netq('help night-mode')).output).toContain('netq set night-mode (dim|dark|off) [json]')
  expect(await netq('set night-mode dark')).toEqual({
    status: 0,
    output: 'The night-mode setting is now dark.\n',
  })

  expect((await netq('set night-mode bright')).status).toBe(3)
  const set = (socket: string, mode: string) => callDaemon(socket, '/v1/night-mode/set', { mode })
  await expect(set(paths.ctsAdminSocket, 'bright')).rejects.toThrow(
    'must be one of: dim, dark, off. Nothing was changed.',
  )
  await expect(set(paths.ctsAuthSocket, 'off')).rejects.toThrow('netq group')
  expect(await callDaemon(paths.ctsAuthSocket, '/v1/night-mode/show', { json: true })).toEqual({
    nightMode: 'dark',
    notes: [],
  })

  const secrets = readSecrets(paths)!
  const redis = await connectAsAdmin(paths, 'redis', { commandMs: 10_000 })
  onTestFinished(() => redis.disconnect())
  const keys = buildStoreKeys(secrets.prefix)
  expect(await redis.hget(keys.cluster, 'night-mode')).toBe('dark')
  const action = 'netq set night-mode'
  await expect
    .poll(async () => (await readAuditLog({ redis, keys }, 0, () => true)).entries)
    .toEqual(
      expect.arrayContaining([
        expect.objectContaining({ action, arguments: { mode: 'dark' }, result: 'succeeded' }),
        expect.objectContaining({ action, result: 'failed', code: 'bad-setting' }),
        expect.objectContaining({ action, result: 'denied' }),
      ]),
    )
})

it('the master accepts the setting from a peer', async () => {
  const order = freshAddresses()
  const [self, master] = order
  const loadServer = (ip: string) => {
    const own = resolvePaths(join(paths.root, ip))
    const state = new ClusterState(own)
    state.setDesired({ order, clusterId: 'x', generation: 1, formed: true })
    return [loadOrCreateTlsIdentity(own), state] as const
  }
  const writeSetting = vi.fn(async () => ({ outcome: 'OK', hasReplaced: false, devices: [] }))
  const handlers = { log, candidates: () => [], writeSetting }
  const server = product.createPeerServer(...loadServer(master), handlers as never)
  onTestFinished(() => server.close())
  await server.listen({ host: master, port: PEER_PORT })
  const client = new product.PeerClient(...loadServer(self), self, () => [])
  onTestFinished(() => client.close())

  const toEdit = (text: string) => ({ records: [{ hash: 'cluster', field: 'night-mode', text }] })
  await client.writeSetting(master, 'configuration', toEdit('dark'))
  await expect(client.writeSetting(master, 'configuration', toEdit('bright'))).rejects.toThrow()
  expect(writeSetting.mock.calls).toEqual([['configuration', toEdit('dark')]])
})
