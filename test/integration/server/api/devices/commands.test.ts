import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { MAX_DEVICES } from '../../../../../src/model/devices/device.ts'
import { PROTOCOL_VERSION, PROTOCOL_VERSIONS } from '../../../../../src/model/protocol/version.ts'
import { readCredentials, readDevices } from '../../../../../src/store/settings/devices.ts'
import { applySettingEdit } from '../../../../../src/store/settings/write.ts'
import { type FakePoller, startFakePoller } from '../../../../support/fake-poller.ts'
import { startThresholdStore, type ThresholdStore } from '../../../../support/threshold-store.ts'

const SECRET = 'Tr0ub4dor'
let store: ThresholdStore
let poller: FakePoller
const netq = (line: string) => store.netq(line)
const listDevices = async () =>
  (await readDevices(store.handle)).map(({ name, address }) => `${name} ${address}`)

beforeAll(async () => {
  store = await startThresholdStore()
  poller = await startFakePoller(store.paths.pollerSocket)
})
beforeEach(async () => {
  await store.clear()
  poller.results.clear()
  poller.requests.length = 0
  await netq(`add credential campus snmp-v2c community ${SECRET}`)
})
afterAll(async () => {
  await poller.stop()
  await store.stop()
})

describe('credentials', () => {
  test('are listed with their devices, replaced in place, and kept while in use', async () => {
    await netq(
      `add credential core snmp-v3 user ops auth SHA-256 ${SECRET} priv AES128 ${SECRET}2 context c1`,
    )
    await netq('add device 10.1.0.1 credential core name sw1 force')
    expect(poller.requests[0]!.login).toEqual({
      type: 'snmp-v3',
      user: 'ops',
      context: 'c1',
      auth: { protocol: 'sha256', passphrase: SECRET },
      privacy: { protocol: 'aes', passphrase: `${SECRET}2` },
    })
    const [text, json] = [await netq('show credentials'), await netq('show credentials json')]
    expect(text.out).toMatch(/core +snmp-v3 +auth sha256, privacy aes +sw1 /)
    expect(JSON.parse(json.out).credentials[1]).toMatchObject({ name: 'core', devices: ['sw1'] })
    expect(text.out + json.out).not.toContain(SECRET)

    // As if a server with a fast clock had added the device.
    const { redis, keys } = store.handle
    const device = { ...(await readDevices(store.handle))[0]!, created: Date.now() + 3_600_000 }
    await redis.hset(keys.devices, 'sw1', JSON.stringify(device))
    expect((await netq('add credential core snmp-v2c community other')).out).toContain('used by 1 device')
    expect((await readCredentials(store.handle))[1]).toMatchObject({
      created: device.created + 1,
      login: { community: 'other' },
    })

    expect(await netq('del credential core')).toMatchObject({
      status: 1,
      err: expect.stringContaining('by sw1'),
    })
    await netq('del device SW1')
    expect((await netq('del credential core')).status).toBe(0)
    expect((await netq('del credential core')).err).toContain('Unknown credential core')
  })

  test.each([
    [
      `add credential x snmp-v3 user u auth sha ${SECRET} privacy des ${SECRET}`,
      'DES and 3DES are not supported',
    ],
    [`add credential x snmp-v3 user u privacy aes ${SECRET}`, 'no privacy without auth'],
    [`add credential x snmp-v3 user u auth ${SECRET} sha256-12`, 'auth protocol must be one of md5'],
    [`add credential x snmp-v2c community ${SECRET.repeat(30)}`, 'community must be 1 to 255 characters'],
    ['add credential x snmp-v3 user u auth sha Tr0ub', 'passphrase must be 8 to 255 characters'],
    [`add credential x/y snmp-v2c community ${SECRET}`, 'A credential name must be'],
    [`add credential x snmp-v2c community ${SECRET} extra`, 'word 7 after netq is not valid: expected json'],
    [`add credential x snmp-v2c community -${SECRET}`, 'omit it and netq asks for it'],
    [`add credential x snmp-v2c ${SECRET}`, 'word 5'],
    [`add credential x ${SECRET}`, 'expected snmp-v2c or snmp-v3'],
    [`add credentail x v2 ${SECRET} json`, 'word 2'],
    [`config ts add credential x snmp-v2c community ${SECRET}`, 'netq add credential <name> snmp-v2c'],
    [`add device 10.1.0.1 community ${SECRET}`, 'expected credential'],
    [`add device 10.1.0.1 credential ${SECRET}`, 'no credential has that name. Use one of campus'],
    [`add credential x snmp-v2c community ${SECRET} --help`, 'can be followed by json'],
  ])('%s is explained without its secret', async (line, explanation) => {
    const { out, err } = await netq(line)
    expect(out + err).toContain(explanation)
    expect(out + err).not.toContain('Tr0ub')
    expect(await readCredentials(store.handle)).toHaveLength(1)
  })
})

describe('add device', () => {
  test('reports what the test found, and names the device after its system name', async () => {
    poller.answer('10.1.0.1', 'Core Switch 1.Example.NET.')
    const { status, out } = await netq('add device 10.1.0.1 credential campus port 161')
    expect(status).toBe(0)
    expect(out.split('\n')).toEqual([
      'Testing 10.1.0.1 with credential campus...',
      '  System: Core Switch 1.Example.NET., Example OS 1.0',
      '  Rows: interfaces 52, lldp 2',
      '  Not provided: bgp, ospf',
      '  Unreadable: routes: the answer is too long',
      expect.stringMatching(/^Added device core-switch-1.example.net at 10.1.0.1\. /),
      '',
    ])
    const [first] = await readDevices(store.handle)
    expect(first).toMatchObject({ driver: 'snmp', credential: 'campus', by: 'alice on 10.0.0.5' })
    expect(first).not.toHaveProperty('port')

    poller.answer('10.1.0.1', 'renamed')
    expect((await netq('add device 10.1.0.1 credential campus')).out).toContain(
      'Updated device core-switch-1',
    )
    expect((await readDevices(store.handle))[0]!.created).toBeGreaterThan(first!.created)
  })

  test('adds nothing after a failed test, unless it is forced', async () => {
    expect(await netq('add device 10.1.0.1 credential campus')).toMatchObject({
      status: 1,
      out: expect.stringContaining(
        'The test failed: unreachable: no answer within 6 s.\nNothing was changed.',
      ),
    })
    expect((await netq('add device 10.1.0.1 credential campus force')).out).toContain('needs a name')
    expect(await listDevices()).toEqual([])
    await netq('add device 2001:DB8:0::1 credential campus name Sw1. force')
    await netq('add device SW2.example.net credential campus force')
    expect(await listDevices()).toEqual(['sw1 2001:db8::1', 'sw2.example.net sw2.example.net'])
  })

  test('a system name never moves another device, and a typed name does', async () => {
    for (const address of ['10.1.0.1', '10.1.0.2']) poller.answer(address, 'sw1')
    await netq('add device 10.1.0.1 credential campus')
    expect((await netq('add device 10.1.0.2 credential campus')).out).toContain('exists at another address')
    expect(await listDevices()).toEqual(['sw1 10.1.0.1'])
    await netq('add device 10.1.0.2 credential campus name sw1')
    expect(await listDevices()).toEqual(['sw1 10.1.0.2'])
  })

  test.each([
    ['10.1.0.300', 'is not an IP address or a DNS name'],
    ['10.1.0.0/24', 'it is a network'],
    ['224.0.0.1', 'is not the address of one device'],
    ['10.1.0.1 name sw/1', 'is not a hostname'],
    ['10.1.0.1 name leaf01', 'leaf01 is the hostname of an agent'],
  ])('refuses %s before any test', async (words, problem) => {
    await store.addAgent('leaf01')
    const [address, ...options] = words.split(' ')
    const result = await netq(['add device', address, 'credential campus', ...options, 'force'].join(' '))
    expect(result).toMatchObject({ status: 1, err: expect.stringContaining(problem) })
    expect(poller.requests).toEqual([])
  })

  test('needs a release with devices on every server', async () => {
    store.master.protocol = PROTOCOL_VERSIONS.devices - 1
    onTestFinished(() => void Object.assign(store.master, { protocol: PROTOCOL_VERSION }))
    for (const line of ['add device 10.1.0.1 credential campus', 'add credential x snmp-v2c community y'])
      expect((await netq(line)).err).toContain('Upgrade all servers first')
  })
})

describe('the store', () => {
  const put = async (name: string, address: string, more: object = {}) => {
    const device = {
      name,
      address,
      driver: 'snmp',
      credential: 'campus',
      created: 1,
      by: '',
      ...more,
    } as const
    return applySettingEdit(store.handle.redis, 1, 'devices', { do: 'put-device', device, mayMove: true })
  }

  test('keeps hostnames and addresses unique', async () => {
    await store.addAgent('leaf01')
    expect((await put('leaf01', '10.1.0.1')).outcome).toBe('AGENT')
    expect((await put('sw1', '10.1.0.1')).outcome).toBe('ADDED')
    expect(await put('sw2', '10.1.0.1')).toEqual({ outcome: 'ADDRESS', others: ['sw1'] })
    expect((await put('sw2', '10.1.0.1', { port: 1161 })).outcome).toBe('ADDED')
    expect((await put('sw3', '10.1.0.3', { credential: 'none' })).outcome).toBe('NOCREDENTIAL')
    await expect(store.addAgent('sw1')).rejects.toThrow('sw1')
    expect(await store.handle.redis.call('FCALL', 'netq_accept', 0, 'sw1', 'a'.repeat(40))).toBe('CHANGED')
    await netq('del device sw1')
    await store.addAgent('sw1')
  })

  test('limits the number of devices, but still updates one', async () => {
    const { redis, keys } = store.handle
    await put('sw1', '10.1.0.1')
    await redis.hset(
      keys.devices,
      Object.fromEntries(Array.from({ length: MAX_DEVICES - 1 }, (_, i) => [i, '{}'])),
    )
    expect((await put('sw2', '10.1.0.2')).outcome).toBe('FULL')
    expect((await put('sw1', '10.1.0.2')).outcome).toBe('UPDATED')
  })
})
