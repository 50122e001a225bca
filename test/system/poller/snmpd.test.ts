import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { LabSnmpd } from '../../../lab/snmp/snmpd.ts'
import { toLoginArguments, V2C_LOGIN, V3_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { DeviceUnreachableError, LoginRefusedError } from '../../../src/collect/driver.ts'
import { SnmpClient } from '../../../src/poller/snmp/client.ts'
import type { SnmpLogin } from '../../../src/settings/devices/credential.ts'
import { SNMP_AUTH_PROTOCOLS, SNMP_PRIVACY_PROTOCOLS } from '../../../src/settings/devices/login-types.ts'

const SYS_NAME = '1.3.6.1.2.1.1.5.0'
const SYS_OR_ID = '1.3.6.1.2.1.1.9.1.2'
const NAME = [Buffer.from('switch1')]
const LINES = ['sysName switch1']
const { signal } = new AbortController()
const { auth, privacy } = V3_LOGIN

const USERS: SnmpLogin[] = [
  { type: 'snmp-v3', user: 'open' },
  ...SNMP_AUTH_PROTOCOLS.flatMap((hash): SnmpLogin[] => {
    const user = { type: 'snmp-v3', user: hash, auth: { ...auth, protocol: hash } } as const
    const encrypted = SNMP_PRIVACY_PROTOCOLS.map((protocol) => ({
      ...user,
      user: `${hash}-${protocol}`,
      privacy: { ...privacy, protocol },
    }))
    return [user, ...encrypted]
  }),
]

function connect({ port }: LabSnmpd, login: SnmpLogin, address = '127.0.0.1'): SnmpClient {
  const client = new SnmpClient({ address, port }, login)
  onTestFinished(() => client.close())
  return client
}

describe('the client against snmpd', () => {
  const snmpd = new LabSnmpd({ logins: [V2C_LOGIN, V3_LOGIN, ...USERS], lines: LINES }, ['127.0.0.1', '::1'])
  beforeAll(() => snmpd.start())
  afterAll(() => snmpd.remove())

  it.each(USERS)('logs in as $user', async (login) => {
    expect(await connect(snmpd, login).get([SYS_NAME, '1.3.6.1.2.1.1.99.0'], signal)).toEqual([
      ...NAME,
      undefined,
    ])
  })

  it.each(['0:0:0:0:0:0:0:1', '::ffff:127.0.0.1', 'localhost'])('reaches %s', async (address) => {
    expect(await connect(snmpd, V2C_LOGIN, address).get([SYS_NAME], signal)).toEqual(NAME)
  })

  it.each([V2C_LOGIN, V3_LOGIN])(
    'walks what snmpwalk does, for several callers at once, with $type',
    async (login) => {
      const argv = [...toLoginArguments(V2C_LOGIN), '-Onq', `127.0.0.1:${snmpd.port}`, SYS_OR_ID]
      const expected = execFileSync('snmpwalk', argv, { encoding: 'utf8', stdio: 'pipe' }).trim().split('\n')
      const client = connect(snmpd, login)
      const walks = [1, 2, 3, 4].map(() => client.walk([SYS_OR_ID, '1.3.6.1.2.1.1.98', '1.3.9'], signal))
      for (const [ids, absent, last] of await Promise.all(walks)) {
        expect([...ids!].map(([index, id]) => `.${SYS_OR_ID}.${index} .${id}`)).toEqual(expected)
        expect([absent!.size, last!.size]).toEqual([0, 0])
      }
    },
  )

  it('tells each wrong login apart, and names no secret', async () => {
    const cases: [SnmpLogin, typeof LoginRefusedError, RegExp][] = [
      [{ ...V3_LOGIN, user: 'nobody' }, LoginRefusedError, /does not know the SNMPv3 user/],
      [
        { ...V3_LOGIN, auth: { ...auth, passphrase: 'lab-wrong' } },
        LoginRefusedError,
        /authentication protocol/,
      ],
      [{ ...V3_LOGIN, auth: { ...auth, protocol: 'md5' } }, LoginRefusedError, /authentication protocol/],
      [
        { ...V3_LOGIN, privacy: { ...privacy, passphrase: 'lab-wrong' } },
        LoginRefusedError,
        /reachable.*privacy/,
      ],
      [{ ...V3_LOGIN, context: 'other' }, LoginRefusedError, /context/],
      [{ ...V3_LOGIN, user: 'sha256' }, LoginRefusedError, /security level/],
      [{ type: 'snmp-v3', user: V3_LOGIN.user, auth }, LoginRefusedError, /no access/],
      [
        { ...V2C_LOGIN, community: 'lab-wrong' },
        DeviceUnreachableError,
        /community: a wrong one gets no answer/,
      ],
    ]
    const errors = await Promise.all(
      cases.map(([login]) =>
        connect(snmpd, login)
          .get([SYS_NAME], signal)
          .catch((error) => error),
      ),
    )
    for (const [i, [, type, text]] of cases.entries()) {
      expect(errors[i], `case ${i}`).toBeInstanceOf(type)
      expect(errors[i].message).toMatch(text)
      expect(errors[i].message).not.toContain('lab-')
    }
  })
})

it.each([
  ['its boot counter', ['engineID fixed']],
  ['its engine ID', []],
])('goes on after snmpd restarts, and after it loses %s', async (_, lines) => {
  const snmpd = new LabSnmpd({ lines: [...LINES, ...lines] })
  onTestFinished(() => snmpd.remove())
  await snmpd.start()
  const client = connect(snmpd, V3_LOGIN)
  const readBoots = async () => (await client.get(['1.3.6.1.6.3.10.2.1.2.0'], signal))[0]
  expect(await readBoots()).toBe(1)
  await snmpd.stop()
  await snmpd.start()
  expect(await readBoots()).toBe(2)
  await snmpd.stop()
  snmpd.clearState()
  await snmpd.start()
  expect(await readBoots()).toBe(1)
})
