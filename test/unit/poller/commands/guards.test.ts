import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { LoginQueuedError, LoginRefusedError, LoginWithheldError } from '../../../../src/collect/driver.ts'
import { VENDORS } from '../../../../src/collect/vendor-list.ts'
import { LoginGate } from '../../../../src/poller/commands/login-gate.ts'
import { MemoryLoginLedger, StoredLoginLedger } from '../../../../src/poller/commands/login-ledger.ts'
import { maskJsonText } from '../../../../src/poller/commands/mask-json.ts'
import { CommandSession } from '../../../../src/poller/commands/session.ts'
import { isShowCommand } from '../../../../src/poller/commands/show-guard.ts'
import { testDevice } from '../../../../src/poller/device-trial.ts'
import { DeviceDrivers } from '../../../../src/poller/drivers.ts'
import { DRIVERS } from '../../../../src/settings/devices/drivers.ts'

test.each(Object.entries(VENDORS))('%s is a driver, and has only show commands', (name, vendor) => {
  expect(DRIVERS).toHaveProperty([name, 'transport'], vendor.transport)
  const texts = Object.values(vendor.commands).flatMap(({ forms }) => forms.map(({ text }) => text))
  expect(texts.filter((text) => !isShowCommand(text))).toEqual([])
})

test('a driver without parsers, or with a credential that does not fit, says so', async () => {
  const endpoint = { driver: 'nxos', address: '127.0.0.1' } as const
  const { openSession } = new DeviceDrivers({})
  const logins = [
    { type: 'password', user: 'u', password: 'p' },
    { type: 'snmp-v2c', community: 'c' },
  ] as const
  expect(
    await Promise.all(logins.map((login) => testDevice({ endpoint, login }, openSession))),
  ).toMatchObject([
    { reason: expect.stringContaining('no parsers for the driver nxos') },
    { reason: expect.stringContaining('of type password or ssh-key, not snmp-v2c') },
  ])
})

test('the guard passes show commands with pipes that format or filter, and nothing else', () => {
  const allowed = [
    ...['show interfaces Vxlan $', 'show vpc | json native', 'show vlans | display json |no-more'],
    ...["show interface | egrep '^\\w|Hardware|MTU'", 'show configuration | except SECRET-DATA'],
  ]
  const refused = [
    ...[
      'reload',
      'show',
      ' show a',
      'showx a',
      'show a\n',
      'show a\rb',
      'show a ; b',
      'show a > f',
      'show a & b',
    ],
    ...['show a | save f', 'show a | json | tee f', 'show a | include x | email b', 'show $(a)', 'show `a`'],
    ...["show a | egrep 'x| save f'", "show a | egrep 'x' > 'f'", 'show a ?', 'show a |'],
  ]
  expect([...allowed, ...refused].filter(isShowCommand)).toEqual(allowed)
})

test('secrets in JSON are masked, and the rest of the text stays as it is', () => {
  const mask = (text: string) => maskJsonText(text, (one) => one.replace(/(secret) \w+/, '$1 <masked>'))
  const harmless = '{"a": 1, "a": "x\ty \\" ]", "community": [{"data": "target:65000:1"}], "keyId": 7,\n}'
  expect(mask(harmless)).toBe(harmless)
  expect(mask('{"authentication-key" : [{"data" : "S1"}, {"n": 12}], "peer": "a", "password": 1234}')).toBe(
    '{"authentication-key" : [{"data" : "<masked>"}, {"n": "<masked>"}], "peer": "a", "password": "<masked>"}',
  )
  expect(mask('{"user a secret S1": {"text": "b\\nsecret S2", "c": "$9$S3"}, "md5Key": "S4')).not.toMatch(
    /S\d/,
  )
})

test('a text with too many lines costs its tables', async () => {
  const answer = { state: 'answered', output: 'a\n'.repeat(200_000) } as const
  const fakeRunner = { run: async (commands: readonly unknown[]) => commands.map(() => answer), close() {} }
  const { tables } = await new CommandSession(VENDORS.eos!, fakeRunner).poll(
    'tables',
    new AbortController().signal,
  )
  expect([...tables].find(([{ name }]) => name === 'config')?.[1]).toEqual({
    state: 'unreadable',
    reason: 'show running-config sanitized: the answer exceeds 200000 lines',
  })
})

describe('the login gate', () => {
  const MINUTE_MS = 60_000
  let gate: LoginGate
  let sent: { device: string; at: number }[]
  /** Keeps the logins of each device, as its session does. */
  let sessions: Map<string, ReturnType<LoginGate['open']>>
  beforeEach(() => {
    vi.useFakeTimers()
    ;[gate, sent, sessions] = [new LoginGate(), [], new Map()]
  })
  afterEach(() => void vi.useRealTimers())

  const sort = (outcomes: string) => [...outcomes].sort().join('')

  /** Each letter is a device. Returns the outcomes: accepted, refused or held. */
  async function logIn(devices: string, accepting: string, credential = 'tacacs'): Promise<string> {
    const outcomes = [...devices].map((device) => {
      const key = credential + device
      sessions.set(key, sessions.get(key) ?? gate.open(credential))
      const attempt = sessions.get(key)!.attempt(async () => {
        sent.push({ device, at: performance.now() })
        await new Promise((resolve) => setTimeout(resolve, 1000))
        if (!accepting.includes(device)) throw new LoginRefusedError()
      })
      return attempt.then(
        () => 'a',
        (error) => (error instanceof LoginWithheldError ? 'h' : 'r'),
      )
    })
    await vi.runAllTimersAsync()
    return (await Promise.all(outcomes)).join('')
  }

  test('paces the logins', async () => {
    expect(await logIn('abcdefghij', 'abcdefghij')).toBe('a'.repeat(10))
    expect(Math.min(...sent.slice(1).map(({ at }, i) => at - sent[i]!.at))).toBe(50)
  })

  test('holds back a wrong credential after three devices, until it is replaced or 15 minutes pass', async () => {
    expect(sort(await logIn('abcdef', ''))).toBe('hhhrrr')
    expect(await logIn('ad', 'ad', 'replaced')).toBe('aa')
    vi.advanceTimersByTime(14 * MINUTE_MS)
    expect(await logIn('ade', '')).toBe('hhh')
    vi.advanceTimersByTime(MINUTE_MS)
    expect(sort(await logIn('abc', ''))).toBe('hrr')
    vi.advanceTimersByTime(15 * MINUTE_MS)
    expect(await logIn('abcdef', 'abcdef')).toBe('aaaaaa')
  })

  test('holds back a password that was changed centrally, even just after many successes', async () => {
    await logIn('abcdefghij', 'abcdefghij')
    expect(sort(await logIn('abcdefghij', ''))).toBe('hhhhhhrrrr')
  })

  test('counts each refusal of one device', async () => {
    expect(sort(await logIn('aaaaaa', ''))).toBe('hhhrrr')
    expect(await logIn('a', '')).toBe('h')
  })

  test('does not prolong the wait when the clock is set back', async () => {
    await logIn('abc', '')
    vi.setSystemTime(Date.now() - 600 * MINUTE_MS)
    expect(await logIn('d', 'd')).toBe('h')
    vi.advanceTimersByTime(15 * MINUTE_MS)
    expect(await logIn('d', 'd')).toBe('a')
  })

  test('sends nothing that it cannot count, and says why', async () => {
    gate = new LoginGate(new StoredLoginLedger(() => undefined))
    const outcome = gate
      .open('tacacs')
      .attempt(async () => 'sent')
      .catch(String)
    await vi.runAllTimersAsync()
    expect(await outcome).toMatch(/waiting for the store, .*: the master is not connected$/)
  })

  const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms))

  test('ends the wait in a long line well before the limit of a poll', async () => {
    const errors: unknown[] = []
    for (let i = 0; i < 300; i++)
      gate
        .open('tacacs')
        .attempt(() => sleep(MINUTE_MS))
        .catch((error) => errors.push(error))
    await vi.advanceTimersByTimeAsync(20_001)
    expect(errors.filter((error) => error instanceof LoginQueuedError)).toHaveLength(298)
  })

  test('does not let devices whose logins time out keep a new one waiting', async () => {
    const timeOut = () => sleep(20_000).then(() => Promise.reject(new Error('no answer from AAA')))
    const tries = Array.from({ length: 6 }, () => 0)
    for (const i of tries.keys()) {
      const logins = gate.open('tacacs', 'accepted')
      const retry = () =>
        void logins
          .attempt(() => {
            tries[i]++
            return timeOut()
          })
          .catch(retry)
      retry()
    }
    await vi.advanceTimersByTimeAsync(2 * MINUTE_MS)
    const logInNew = vi.fn(async () => {})
    gate
      .open('tacacs')
      .attempt(logInNew)
      .catch(() => {})
    await vi.advanceTimersByTimeAsync(1000)
    expect(logInNew).toHaveBeenCalledOnce()
    expect(tries).not.toContain(0)
  })

  test.for([
    [5000, 0],
    [MINUTE_MS, 3],
  ])('stops in time with logins of %i ms, and leaves %i without a result', async ([loginMs, left]) => {
    const ledger = new MemoryLoginLedger()
    gate = new LoginGate({ update: (...args) => sleep(20).then(() => ledger.update(...args)) })
    const logInSlowly = vi.fn(() => sleep(loginMs))
    for (let i = 0; i < 9; i++)
      gate
        .open('tacacs', 'accepted')
        .attempt(logInSlowly)
        .catch(() => {})
    // The third login is being reserved.
    await vi.advanceTimersByTimeAsync(150)
    let attempts: unknown
    void gate.stop(7000).then(() => {
      attempts = ledger.attempts.get('tacacs')
    })
    await vi.advanceTimersByTimeAsync(7100)
    expect(attempts).toHaveLength(left)
    expect(logInSlowly).toHaveBeenCalledTimes(3)
  })

  test('does not let devices that lack the account lock out the others', async () => {
    await logIn('a', 'a')
    expect(await logIn('xyz', 'a')).toBe('rrr')
    expect(await logIn('a', 'a')).toBe('a')
    expect(sort(await logIn('xyz', 'a'))).toBe('hrr')
    expect(await logIn('b', 'ab')).toBe('a')
  })
})
