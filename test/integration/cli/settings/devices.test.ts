import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { buildDeviceEdit } from '../../../../src/admin/settings/devices/edits.ts'
import { MAX_DEVICES } from '../../../../src/settings/devices/schema.ts'
import {
  readCredentials,
  readDevices,
  readDevicesWithCredentials,
} from '../../../../src/store/settings/devices.ts'
import { type FakePoller, startFakePoller } from '../../../support/fake-poller.ts'
import { configure } from '../../../support/setting-edits.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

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
    const text = await netq('show credentials')
    const json = await netq('show credentials json')
    expect(text.out).toMatch(/core +snmp-v3 +auth sha256, privacy aes +sw1 /)
    expect(JSON.parse(json.out).credentials[1]).toMatchObject({ name: 'core', devices: ['sw1'] })
    expect(text.out + json.out).not.toContain(SECRET)

    // As if a server with a fast clock had added the device.
    const { redis, keys } = store.handle
    const device = { ...(await readDevices(store.handle))[0]!, created: Date.now() + 3_600_000 }
    await redis.hset(keys.devices, 'sw1', JSON.stringify(device))
    expect((await netq('add credential core snmp-v2c community other')).out).toContain('used by 1 device')
    expect((await readDevicesWithCredentials(store.handle)).credentials[1]).toMatchObject({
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

  test('take a secret of any form from a file', async () => {
    const path = join(store.paths.root, 'community')
    writeFileSync(path, '$ecret\n')
    await netq(`add credential campus snmp-v2c community \${file:${path}}`)
    expect((await readDevicesWithCredentials(store.handle)).credentials).toMatchObject([
      { login: { community: '$ecret' } },
    ])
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
    [`add credential x snmp-v2c community $${SECRET}`, 'the community looks like a variable'],
    [`add credential x password enable {{${SECRET}}} user u pw`, 'the enable secret looks like a variable'],
    [
      `add channel pagerduty x api-integration-key \${${SECRET}}`,
      'the integration key looks like a variable',
    ],
    [`add credential x/y snmp-v2c community ${SECRET}`, 'A credential name must be'],
    [`add credential x snmp-v2c community ${SECRET} extra`, 'word 7 after netq is not valid: expected json'],
    [`add credential x snmp-v2c community -${SECRET}`, 'omit it and netq asks for it'],
    [`add credential x snmp-v2c ${SECRET}`, 'word 5'],
    [`add credential x ${SECRET}`, 'expected password, snmp-v2c, snmp-v3 or ssh-key'],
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

describe("a token's device", () => {
  const FINGERPRINT = `SHA256:${'A'.repeat(43)}`
  const readStates = async () =>
    JSON.parse((await netq('show devices json')).out).devices.map(({ state }) => state)

  /** Stores the record that `netq apply` writes for a token, in this release and in 0.4.0. */
  function addAsToken(fields: object) {
    const device = {
      name: 'x',
      created: Date.now(),
      by: 'token ci on 10.0.0.5',
      address: '10.1.0.9',
      ...fields,
    }
    return store.handle.redis.hset(store.handle.keys.devices, 'x', JSON.stringify(device))
  }

  test('is held when its credential is replaced, until an administrator accepts it', async () => {
    await netq('add device 10.1.0.1 credential campus name own force')
    await addAsToken({ driver: 'snmp', credential: 'campus', port: 1161 })
    expect((await netq(`add credential campus snmp-v2c community ${SECRET}`)).out).not.toContain('Held')
    expect((await netq('add credential campus snmp-v2c community other')).out).toMatch(
      /used by 2 devices\.\nHeld: the device x at 10\.1\.0\.9:1161 .* netq accept device x\n$/,
    )
    expect((await netq('show devices')).out).toMatch(
      /^x +10\.1\.0\.9:1161 +snmp +held .*netq accept device x/m,
    )
    expect((await netq('test profile device x')).err).toContain('it is held')
    expect((await netq('accept device own')).err).toContain('is not held')
    expect((await netq('accept device x')).out).toContain('Accepted the device x at 10.1.0.9:1161')
    await netq('add credential campus snmp-v2c community third')
    expect(await readStates()).toEqual(['pending', 'pending'])
  })

  test('is held when a missing credential is added again', async () => {
    await addAsToken({ driver: 'snmp', credential: 'gone' })
    expect((await netq('add credential gone snmp-v2c community other')).out).toContain('netq accept device x')
    expect(await readStates()).toEqual(['held'])
  })

  test("is not adopted with a pin, nor tested through the token's jump host", async () => {
    for (const name of ['ssh', 'hop']) await netq(`add credential ${name} password user u dummy`)
    await addAsToken({ driver: 'junos', credential: 'ssh', jump: '10.1.0.8', jumpCredential: 'hop' })
    for (const line of [`device x ${FINGERPRINT}`, `jump-host 10.1.0.8 ${FINGERPRINT}`])
      expect((await netq(`accept ${line}`)).status).toBe(0)
    const { out } = await netq(`add credential hop password user u ${SECRET}`)
    expect(out).toContain('x at 10.1.0.9 through the jump host 10.1.0.8')
    await netq(`accept jump-host 10.1.0.8 ${FINGERPRINT}`)
    expect(await readStates()).toEqual(['held'])
    expect((await netq('record device x')).err).toContain('it is held')
    const add = 'add device 10.1.0.9 credential ssh name x'
    expect((await netq(`${add} force`)).err).toContain('an API token chose its jump host 10.1.0.8')
    expect(poller.requests).toEqual([])
    await netq(`${add} jump none force`)
    expect(await readStates()).toEqual(['pending'])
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
    return configure(store.handle.redis, buildDeviceEdit(device, { mayMove: true }))
  }

  test('keeps hostnames and addresses unique', async () => {
    await store.addAgent('leaf01')
    expect((await put('leaf01', '10.1.0.1')).outcome).toBe('AGENT')
    expect(await put('sw1', '10.1.0.1')).toMatchObject({ outcome: 'OK', hasReplaced: false })
    expect(await put('sw2', '10.1.0.1')).toMatchObject({ outcome: 'ADDRESS', devices: ['sw1'] })
    expect(await put('sw2', '10.1.0.1', { port: 1161 })).toMatchObject({ outcome: 'OK', hasReplaced: false })
    expect((await put('sw3', '10.1.0.3', { credential: 'none' })).outcome).toBe('NOCREDENTIAL')
    await expect(store.addAgent('sw1')).rejects.toThrow('sw1')
    expect(await store.handle.redis.call('FCALL', 'netq_accept', 0, 'sw1', 'a'.repeat(40))).toBe('CHANGED')
    await netq('del device sw1')
    await store.addAgent('sw1')
  })

  test('restores devices only where there are none, with their credentials, and no poller key', async () => {
    const { redis, keys } = store.handle
    const restore = async () => {
      const step = (name: string) => redis.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
      await step('begin')
      for (const name of ['old1', 'leaf01'])
        await redis.hset(
          `${keys.staged}c:devices`,
          name,
          JSON.stringify({ name, address: 'a', credential: 'old' }),
        )
      for (const name of ['old', 'campus', 'unused'])
        await redis.hset(`${keys.staged}c:credentials`, name, JSON.stringify({ name }))
      await redis.hset(`${keys.staged}c:poller-key`, 'key', 'old')
      await step('ready')
      await step('swap')
    }
    await store.addAgent('leaf01')
    await put('sw1', '10.1.0.1')
    await restore()
    expect(await listDevices()).toEqual(['sw1 10.1.0.1'])
    expect(await readCredentials(store.handle)).toHaveLength(1)
    await netq('del device sw1')
    await store.addAgent('leaf01')
    await restore()
    expect(await listDevices()).toEqual(['old1 a'])
    expect((await readDevicesWithCredentials(store.handle)).credentials).toMatchObject([
      { login: { community: SECRET } },
      { name: 'old' },
    ])
    expect(await redis.exists(keys.pollerKey)).toBe(0)
  })

  test('limits the number of devices, but still updates one', async () => {
    const { redis, keys } = store.handle
    await put('sw1', '10.1.0.1')
    await redis.hset(
      keys.devices,
      Object.fromEntries(Array.from({ length: MAX_DEVICES - 1 }, (_, i) => [i, '{}'])),
    )
    expect((await put('sw2', '10.1.0.2')).outcome).toBe('FULL')
    expect(await put('sw1', '10.1.0.2')).toMatchObject({ outcome: 'OK', hasReplaced: true })
  })
})

describe('add devices', () => {
  const importFile = (kind: string, text: string, options = '') => {
    const path = join(store.paths.root, 'devices')
    writeFileSync(path, text)
    return netq(`add devices ${kind} ${path}${options}`)
  }

  test('reports the mistakes of the syntax and of the values together, and tests nothing', async () => {
    const text = `credential: campus
devices:
  - { address: 10.1.0.1, name: sw1 }
  - { address: 10.1.0.2, community: ${SECRET} }
  - { address: 10.1.0.300, port: x }
  - { address: 10.1.0.4, name: SW1 }
  - { address: 10.1.0.5, credential: ${SECRET} }
  - 10.1.0.1:161
`
    const { status, out } = await importFile('file', text)
    expect(status).toBe(1)
    expect(out.replace(/^\S+, /gm, '').split('\n')).toEqual([
      expect.stringContaining('line 4: secrets do not belong in this file'),
      'line 5: `10.1.0.300` is not an IP address or a DNS name',
      'line 5: the port `x` is not a number from 1 to 65535',
      'line 6: the name sw1 is also on line 3',
      'line 7: no credential has that name. Use one of campus',
      'line 8: the address 10.1.0.1 is also on line 3',
      'Found 6 errors. Nothing was changed.',
      '',
    ])
    expect([poller.requests, await listDevices()]).toEqual([[], []])
  })

  test('adds the devices that answer, and leaves them alone when it is repeated', async () => {
    const text = '[switches]\nsw[1:2] ansible_host={{inventory_hostname}}.example.net\n[servers]\nweb1\n'
    const run = (options = '') => importFile('inventory', text, ` group switches credential campus${options}`)
    expect((await run(' dry-run')).out).toContain('would add sw2 at sw2.example.net with credential campus')
    expect([poller.requests, await listDevices()]).toEqual([[], []])
    poller.answer('sw1.example.net')
    const { status, out } = await run()
    expect(status).toBe(1)
    expect(out).toContain('added sw1 at sw1.example.net: 54 rows in 2 tables; unreadable: routes')
    expect(out).toContain('FAILED sw2 at sw2.example.net (line 2): unreachable: no answer within 6 s')
    const [first] = await readDevices(store.handle)
    expect(await run(' force')).toMatchObject({
      status: 0,
      out: expect.stringContaining('1 unchanged, 0 failed'),
    })
    expect(await readDevices(store.handle)).toMatchObject([first!, { name: 'sw2' }])
  })

  test('tries a refused credential three times, and goes on with the others', async () => {
    await netq('add credential good snmp-v2c community good')
    const addresses = Array.from({ length: 20 }, (_, i) => `10.1.0.${i + 1}`)
    for (const address of addresses)
      poller.results.set(address, { state: 'login-refused', reason: 'unknown user' })
    poller.answer('10.2.0.1', 'sw1')
    const text = `address,credential\n${addresses.join('\n')}\n10.2.0.1,good\n`
    const { out } = await importFile('file', text, ' credential campus')
    expect(poller.requests).toHaveLength(4)
    expect(out.match(/not tested, because the credential campus was refused 3 times/g)).toHaveLength(17)
    expect(await listDevices()).toEqual(['sw1 10.2.0.1'])
  })
})

describe('show devices', () => {
  test('has the state of each device, and trusts no poll from before its last change', async () => {
    const now = Date.now()
    const report = async (name: string, status: object) => {
      // An agent's session stands in for the poller's.
      const node = await store.addAgent(name)
      const device = {
        driver: 'snmp',
        address: 'a',
        poller: '10.0.0.6',
        since: now - 60_000,
        configured: 5,
        ...status,
      }
      await node.report({ device })
      return node
    }
    await report('ok', { state: 'ok', answered: now })
    await report('dark', { state: 'unreachable', reason: 'no answer', answered: now - 90_000 })
    await report('locked', { state: 'login-refused', reason: 'unknown user' })
    await report('changed', { state: 'ok', answered: now, configured: 4 })
    await (await report('orphan', { state: 'ok' })).setSeen(now - 600_000)
    const { redis, keys } = store.handle
    await redis.hdel(keys.agent('orphan'), 'heard')
    await redis.hset(keys.cluster, 'writable-since', 0)
    for (const name of ['ok', 'dark', 'locked', 'changed', 'orphan', 'new']) {
      const device = {
        name,
        address: '10.1.0.1',
        port: 1161,
        driver: 'snmp',
        credential: 'campus',
        created: 5,
      }
      await redis.hset(keys.devices, name, JSON.stringify(device))
    }
    const { out } = await netq('show devices json')
    expect(JSON.parse(out).devices).toMatchObject([
      { hostname: 'changed', state: 'pending' },
      { hostname: 'dark', state: 'unreachable', reason: 'no answer', since: (now - 60_000) / 1000 },
      { hostname: 'locked', state: 'login-refused', lastAnswer: null },
      { hostname: 'new', state: 'pending', poller: null, address: '10.1.0.1:1161' },
      { hostname: 'ok', state: 'ok', reason: null, lastAnswer: now / 1000, poller: '10.0.0.6' },
      { hostname: 'orphan', state: 'poller-down' },
    ])
    expect(out).not.toContain(SECRET)
    expect((await netq('locked show devices')).out).toMatch(/^locked .* login refused .* unknown user/m)
  })

  test('candidates are the LLDP neighbors that no name or MAC address identifies', async () => {
    const leaf = await store.addAgent('leaf01')
    const server = await store.addAgent('server01')
    await server.put('link', 'eth0', { interface: 'eth0', macAddress: '02:00:00:00:00:01' })
    await server.report({
      device: {
        driver: 's',
        address: 'a',
        poller: 'p',
        state: 'ok',
        since: 1,
        configured: 1,
        systemName: 'Own-Name',
      },
    })
    await netq('add device 10.1.0.1 credential campus name sw1 force')
    const peers = ['fw1', 'SERVER01.example.net', '02:00:00:00:00:01', 'sw1', 'own-name', 'fw1']
    for (const [i, peerHostname] of peers.entries())
      await leaf.put('lldp', `swp${i}`, { interface: `swp${i}`, peerHostname, peerInterface: 'e1' })
    expect(JSON.parse((await netq('show devices candidates json')).out).candidates).toEqual([
      { name: 'fw1', chassisId: null, seenOn: ['leaf01:swp0', 'leaf01:swp5'] },
    ])
    expect((await netq('show devices candidates')).out).toContain('run: netq add device <address>')
    expect((await netq('server01 show devices candidates count')).out).toMatch(/: 0\n$/)
  })
})
