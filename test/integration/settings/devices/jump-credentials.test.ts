import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { planConfiguration } from '../../../../src/admin/settings/plan.ts'
import { readStoredConfiguration } from '../../../../src/admin/settings/stored-configuration.ts'
import { findJumpCredential, listDisclosedDevices } from '../../../../src/settings/devices/jump-credential.ts'
import { STORE_FORMAT_VERSION } from '../../../../src/store/client/keys.ts'
import { jumpCredentialMigration } from '../../../../src/store/migrations/jump-credentials.ts'
import { readDevices, readDevicesWithCredentials } from '../../../../src/store/settings/devices.ts'
import { type FakePoller, startFakePoller } from '../../../support/fake-poller.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

const REFUSAL = "its jump host would get the device's password"
const KEY = '-----BEGIN EC PRIVATE KEY-----\nAAAA\n-----END EC PRIVATE KEY-----'
const PASSWORD = { type: 'password', user: 'netq', password: 'sesame' }
const DEVICE = { address: '10.1.0.1', driver: 'junos', credential: 'fabric', jump: '10.1.0.8' }
let store: ThresholdStore
let poller: FakePoller

const addDevice = (credential: string, options = '') =>
  store.netq(`add device 10.1.0.1 credential ${credential} driver junos name sw1 force ${options}`.trim())
const listDisclosed = async () => listDisclosedDevices(await readDevicesWithCredentials(store.handle))

async function plan(request: object) {
  const stored = await readStoredConfiguration(store.handle)
  const inputs = { stored, agentHosts: [], by: 'root', now: Date.now(), isAdministrator: true }
  return (await planConfiguration(request, inputs)).result
}
const planFile = (document: object) => plan({ file: 'f.yml', text: JSON.stringify(document) })

/** Stores devices as 0.5.0 did, which gave the jump host their own credential. */
async function storeWithoutJumpCredential() {
  const { redis, keys } = store.handle
  for (const [i, credential] of ['fabric', 'keyed'].entries()) {
    const name = `sw${i + 1}`
    const device = { name, created: 1, by: 'root', ...DEVICE, address: `10.1.0.${i + 1}`, credential }
    await redis.hset(keys.devices, name, JSON.stringify(device))
  }
}

beforeAll(async () => {
  store = await startThresholdStore()
  poller = await startFakePoller(store.paths.pollerSocket)
  writeFileSync(join(store.paths.root, 'key'), KEY)
})
beforeEach(async () => {
  await store.clear()
  poller.requests.length = 0
  await store.netq('add credential fabric password user netq sesame')
  await store.netq('add credential hop password user netq other')
  await store.netq(`add credential keyed ssh-key user netq file ${join(store.paths.root, 'key')}`)
})
afterAll(async () => {
  await poller.stop()
  await store.stop()
})

test("a command and an import refuse to give a jump host the device's password", async () => {
  for (const options of ['jump 10.1.0.8', 'jump 10.1.0.8 jump-credential fabric'])
    expect((await addDevice('fabric', options)).err).toContain(REFUSAL)
  const path = join(store.paths.root, 'devices.csv')
  writeFileSync(path, 'address,driver,jump\n10.1.0.1,junos,10.1.0.8')
  expect((await store.netq(`add devices file ${path} credential fabric force yes`)).out).toContain(REFUSAL)
  expect(poller.requests).toEqual([])
  expect((await addDevice('fabric', 'jump 10.1.0.8 jump-credential hop')).status).toBe(0)
  expect(poller.requests).toMatchObject([{ jumpLogin: { password: 'other' } }])
})

test('so do a file, and a request of the console or the REST API', async () => {
  await expect(planFile({ devices: { sw1: DEVICE } })).rejects.toThrow(REFUSAL)
  await expect(plan({ do: 'add', what: 'devices', name: 'sw1', value: DEVICE })).rejects.toMatchObject({
    issues: [{ field: 'jump_credential' }],
  })
})

test('a key opens both, and is then not replaced by a password', async () => {
  expect((await addDevice('keyed', 'jump 10.1.0.8')).status).toBe(0)
  expect(poller.requests).toMatchObject([{ jumpLogin: { key: KEY } }])
  expect((await store.netq('add credential keyed password user netq sesame')).err).toContain(REFUSAL)
  expect((await addDevice('fabric')).err).toContain(REFUSAL)
  await expect(planFile({ credentials: { keyed: PASSWORD } })).rejects.toThrow(REFUSAL)
  await expect(plan({ do: 'set', what: 'credentials', name: 'keyed', value: PASSWORD })).rejects.toThrow(
    REFUSAL,
  )
})

test('the poller shares only a key, whatever is stored', async () => {
  await storeWithoutJumpCredential()
  const { devices, credentials } = await readDevicesWithCredentials(store.handle)
  const find = (name: string) => credentials.find((one) => one.name === name)
  expect(devices.map((device) => findJumpCredential(device, find)?.name)).toEqual([undefined, 'keyed'])
})

test('a device of 0.5.0 keeps its login until the store is migrated', async () => {
  await storeWithoutJumpCredential()
  const { redis, keys } = store.handle
  await redis.hset(keys.cluster, 'format', '1')
  onTestFinished(async () => void (await redis.hset(keys.cluster, 'format', STORE_FORMAT_VERSION)))
  const { devices } = await readDevicesWithCredentials(store.handle)
  expect(devices.map((device) => device.jumpCredential)).toEqual(['fabric', undefined])
})

test('a migrated device keeps working, and is reported until its jump host has another credential', async () => {
  await storeWithoutJumpCredential()
  const { redis, keys } = store.handle
  const { devices } = jumpCredentialMigration.migrate({
    devices: await redis.hgetall(keys.devices),
    credentials: await redis.hgetall(keys.credentials),
  })
  await redis.hset(keys.devices, devices!)
  expect((await readDevices(store.handle)).map((one) => one.jumpCredential)).toEqual(['fabric', undefined])
  expect((await planFile({ devices: { sw1: DEVICE } })).changes).toEqual([])
  expect((await store.netq('add credential fabric password user netq rotated')).status).toBe(0)
  expect((await addDevice('fabric')).status).toBe(0)
  expect(poller.requests).toMatchObject([{ jumpLogin: { password: 'rotated' } }])
  expect((await addDevice('fabric', 'jump 10.1.0.9')).err).toContain(REFUSAL)
  expect(await listDisclosed()).toEqual(['sw1'])
  await addDevice('fabric', 'jump-credential hop')
  expect(await listDisclosed()).toEqual([])
})
