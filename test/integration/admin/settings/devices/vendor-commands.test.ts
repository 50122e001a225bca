import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { Server } from 'node:http'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { EapiReplay } from '../../../../../lab/replay/eapi-replay.ts'
import { REPLAY_LOGIN } from '../../../../../lab/replay/replay.ts'
import { buildDeviceEdit } from '../../../../../src/admin/settings/devices/edits.ts'
import { createLog } from '../../../../../src/base/platform/log.ts'
import type { Vendor } from '../../../../../src/collect/vendors/vendor.ts'
import { DeviceDrivers } from '../../../../../src/poller/drivers.ts'
import { createRequestServer } from '../../../../../src/poller/request-server.ts'
import { readDevices, readDevicesWithCredentials } from '../../../../../src/store/settings/devices.ts'
import { linkTable } from '../../../../../src/tables/link/link.ts'
import { skipWithout } from '../../../../setup/skip.ts'
import { configure } from '../../../../support/setting-edits.ts'
import { startThresholdStore, type ThresholdStore } from '../../../../support/threshold-store.ts'

const FAKE_VENDOR: Vendor = {
  transport: 'eapi',
  commands: {
    version: { scope: 'state', forms: [{ text: 'show version', format: 'json' }] },
    config: { scope: 'tables', forms: [{ text: 'show config', format: 'text' }] },
    lacking: { scope: 'tables', forms: [{ text: 'show lacking', format: 'json' }] },
  },
  tables: [{ table: linkTable, needs: ['version'], parse: () => ({ rows: [] }) }],
  parseSystem: () => ({ systemName: 'sw1' }),
  maskSecrets: (text) => text.replace(/(secret) \S+/g, '$1 <masked>'),
}
const replay = new EapiReplay({
  ...{ os: 'eos', transport: 'eapi' },
  commands: {
    'show version': { version: '1.0', md5Key: 'hunter2' },
    'show config': { output: `enable secret hunter2\nbanner ${REPLAY_LOGIN.password}\n` },
  },
})
let store: ThresholdStore
let poller: Server
const netq = (line: string) => store.netq(line)
const formatAdd = () => `add device 127.0.0.1 credential fabric driver eos port ${replay.port}`
const add = (rest = '') => netq(`${formatAdd()}${rest} yes`)
const readPins = async () => (await readDevices(store.handle)).map(({ fingerprint }) => fingerprint)

beforeAll(async () => {
  store = await startThresholdStore()
  mkdirSync(dirname(store.paths.pollerSocket), { recursive: true })
  poller = createRequestServer(new DeviceDrivers({ eos: FAKE_VENDOR }), createLog('test', 'error'))
  await Promise.all([once(poller.listen(store.paths.pollerSocket), 'listening'), replay.start()])
})
beforeEach(async () => {
  await store.clear()
  await netq(`add credential fabric password user netq ${REPLAY_LOGIN.password}`)
})
afterAll(async () => {
  poller.close().closeAllConnections()
  await Promise.all([replay.remove(), store.stop()])
})

test('the password is sent only after the fingerprint is confirmed or given', async () => {
  const { logins } = replay
  const presented = `presents the certificate ${replay.fingerprint}`
  for (const line of [formatAdd(), `${formatAdd()} name sw1 force`, `${formatAdd()} json`])
    expect(await netq(line)).toMatchObject({ status: 1, out: expect.stringContaining(presented) })
  expect((await store.netq(formatAdd(), async () => false)).err).toBe('Nothing was changed.\n')
  expect((await add(` fingerprint ${'AB'.repeat(32)}`)).out).toContain('netq sent no login')
  expect([await readPins(), replay.logins]).toEqual([[], logins])

  const confirmed = await store.netq(formatAdd(), async () => true)
  expect(confirmed.status).toBe(0)
  expect(confirmed.out.split(presented)).toHaveLength(2)
  expect(await readPins()).toEqual([replay.fingerprint])
})

test('a confirmation does not cover a certificate that appears after the question', async () => {
  const { logins } = replay
  let questions = 0
  const { status, out } = await store.netq(formatAdd(), async () => {
    if (++questions > 1) return false
    await replay.replaceIdentity()
    return true
  })
  expect([status, questions, replay.logins]).toEqual([1, 2, logins])
  expect(out).toContain(replay.fingerprint)
})

test('a certificate is pinned with yes, and only an operator replaces the pin', async () => {
  const first = replay.fingerprint
  expect((await add()).out).toContain(`Identity: certificate pinned to ${first}`)
  const [stale] = await readDevices(store.handle)
  await replay.replaceIdentity()
  const { logins } = replay
  const refused = await add()
  expect(refused.status).toBe(1)
  expect((await add(' force')).status).toBe(0)
  expect([await readPins(), replay.logins]).toEqual([[first], logins])

  expect((await netq('accept device sw1 AB:CD')).err).toContain('32 pairs')
  const [, accept = ''] = /`netq (accept .*?)`/.exec(refused.out) ?? []
  expect((await netq(accept)).out).toContain('Pinned the certificate of sw1')
  expect((await add()).status).toBe(0)
  // As from a server whose replica lags.
  const edit = buildDeviceEdit(stale!, { mayMove: true, replaces: 0 })
  expect(await configure(store.handle.redis, edit)).toMatchObject({ outcome: 'CHANGED' })
  expect(await readPins()).toEqual([replay.fingerprint])
})

test('a device that was forced without an answer is not trusted later', async () => {
  await replay.stop()
  expect((await add(' name sw1 force')).out).toContain('no certificate is pinned')
  await replay.start()
  expect((await add()).out).toContain(`is not trusted`)
  expect((await add(` fingerprint ${replay.fingerprint.toLowerCase()}`)).status).toBe(0)
  expect(await readPins()).toEqual([replay.fingerprint])
})

test('a recording has every command, and no secret', async () => {
  await add()
  expect(JSON.parse((await netq('record device sw1')).out)).toEqual({
    sw1: {
      ...{ os: 'eos', transport: 'eapi', failed: ['show lacking'] },
      commands: {
        'show version': { version: '1.0', md5Key: '<masked>' },
        'show config': { output: 'enable secret <masked>\nbanner <masked>\n' },
      },
    },
  })
  await netq('add credential fabric password user netq wrong')
  expect(await netq('record device sw1')).toMatchObject({
    status: 1,
    err: expect.stringContaining('rejects'),
  })
})

test('a driver and a credential must fit', async () => {
  await netq('add credential campus snmp-v2c community public')
  for (const [rest, problem] of [
    ['fabric', 'needs a driver. Give `driver` and one of eos, nxos, junos'],
    ['fabric driver ios', '`ios` is not one of snmp, eos'],
    ['fabric driver snmp', 'needs a credential of type snmp-v2c or snmp-v3, not password'],
    ['campus driver eos', 'needs a credential of type password, not snmp-v2c'],
    ['fabric driver nxos fingerprint AB:CD', 'SHA256: and 43 characters'],
  ])
    expect((await netq(`add device 127.0.0.1 credential ${rest}`)).err).toContain(problem)
  await add()
  expect((await netq('add credential fabric snmp-v2c community public')).err).toContain('It is used by sw1')
})

test('an inventory or a file selects the driver', async () => {
  const importText = (kind: string, text: string, rest = '') => {
    writeFileSync(join(store.paths.root, 'devices'), text)
    return netq(`add devices ${kind} ${join(store.paths.root, 'devices')} credential fabric${rest}`)
  }
  const host = `sw1 ansible_host=127.0.0.1 netq_port=${replay.port} ansible_network_os=`
  expect((await importText('inventory', `${host}cisco.ios.ios`)).out).toContain('no driver reads')
  const { logins } = replay
  expect((await importText('inventory', `${host}arista.eos.eos`)).out).toContain(replay.fingerprint)
  expect([await readPins(), replay.logins]).toEqual([[], logins])
  await importText('inventory', `${host}arista.eos.eos netq_fingerprint=${replay.fingerprint}`)
  expect(await readPins()).toEqual([replay.fingerprint])
  await netq('del device sw1')
  expect((await importText('inventory', `${host}arista.eos.eos`, ' yes')).status).toBe(0)
  const csv = `address,port,driver\n127.0.0.1,${replay.port},`
  expect((await importText('file', `${csv}eos`)).out).toContain('unchanged sw1')
  expect((await importText('file', csv, ' driver junos dry-run')).out).toContain('would update sw1')
})

test('a private key is read from a file', async () => {
  skipWithout('ssh-keygen')
  const path = join(store.paths.root, 'key')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-a', '1', '-N', 'sesame', '-f', path])
  const addKey = (rest: string) => netq(`add credential keyed ssh-key user netq file ${rest}`)
  expect((await addKey(`${path}.pub`)).err).toContain('must be a private key')
  expect((await addKey(path)).err).toContain('The key is encrypted')
  expect((await addKey(`${path} passphrase sesame`)).status).toBe(0)
  const key = readFileSync(path, 'utf8').trim()
  expect((await readDevicesWithCredentials(store.handle)).credentials[1]).toMatchObject({
    login: { key, passphrase: 'sesame' },
  })
})
