import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  DeviceUnreachableError,
  LoginQueuedError,
  LoginRefusedError,
  LoginWithheldError,
} from '../../../src/collect/driver.ts'
import { evaluateLiveness, getLastContact } from '../../../src/network/state/agent-liveness.ts'
import { findLoginStanding } from '../../../src/poller/commands/login-budget.ts'
import { DeviceSource } from '../../../src/poller/device-source.ts'
import { DeviceTables } from '../../../src/poller/device-tables.ts'
import { AWAITING_FIRST_POLL } from '../../../src/protocol/poller/poll-status.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { FakeDevice } from '../../support/fake-device.ts'

const SECOND = 1000
const MINUTE = 60 * SECOND
const log = { debug() {}, info() {}, warning() {}, error() {} }
const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms)
const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms))

let device: FakeDevice
beforeEach(() => {
  vi.useFakeTimers()
  device = new FakeDevice()
})
afterEach(() => void vi.useRealTimers())

function start(predecessor?: DeviceSource, configured = 1) {
  const previous = predecessor && {
    systemStart: 0,
    device: predecessor.status,
    notProvided: predecessor.notProvided,
    unreadable: predecessor.unreadable,
  }
  void predecessor?.stop()
  const emitted: string[] = []
  const answers: (number | undefined)[] = []
  const source: DeviceSource = new DeviceSource({
    name: 'sw1',
    session: device.open(),
    sink: {
      onRows: ({ name }, { length }) => emitted.push(`${name} ${length}`),
      onHealthChange: () => queueMicrotask(() => answers.push(source.status.answered)),
    },
    log,
    identity: { driver: 'snmp', address: '192.0.2.1', poller: '192.0.2.5', configured },
    previous,
    storedLinks: [],
    startDelayMs: 0,
    onSamples() {},
  })
  source.start()
  onTestFinished(() => source.stop())
  return Object.assign(source, { emitted, answers })
}

const countPolls = (scope: string) => device.polls.filter((poll) => poll.scope === scope).length
const timeOut = async () => {
  await sleep(5 * SECOND)
  throw new DeviceUnreachableError('no answer')
}
const refuse = () => {
  throw new LoginRefusedError('wrong key')
}

test('a table is unreadable until it is polled, and then current or not provided', async () => {
  const source = start()
  expect(Object.keys(source.unreadable)).toEqual(expect.arrayContaining(['link', 'route', 'bgp']))
  expect(source.unreadable.route.why).toBe(AWAITING_FIRST_POLL)
  await advance(SECOND)
  expect(source.unreadable).toEqual({})
  expect(source.notProvided).toContain('bgp')
  expect(source.notProvided).not.toContain('route')
  expect(source.emitted).toEqual(['link 1', 'route 1'])
  await advance(10 * MINUTE)
  expect([countPolls('state'), countPolls('tables')]).toEqual([41, 11])
})

test('a table that never ends costs neither the link state nor the device', async () => {
  device.intercept = (scope) => (scope === 'tables' ? new Promise(() => {}) : undefined)
  const source = start()
  await advance(5 * MINUTE + SECOND)
  expect(countPolls('state')).toBe(21)
  expect(source.status.state).toBe('ok')
  expect(source.unreadable.route.why).toBe('poll exceeded 300 s')
  expect(source.unreadable.link).toBeUndefined()
})

test('a change of link state has the routes read again soon', async () => {
  start()
  await advance(20 * SECOND)
  device.links = { 'Ethernet1/1': 'down' }
  await advance(18 * SECOND)
  expect(countPolls('tables')).toBe(2)
})

test('a flood of traps causes one poll every two seconds', async () => {
  const source = start()
  await advance(3 * SECOND)
  for (let i = 0; i < 200; i++) {
    source.trigger()
    await advance(100)
  }
  expect(countPolls('state')).toBe(12)
})

describe('a device whose login is queued', () => {
  const queue = async () => {
    await sleep(20 * SECOND)
    throw new LoginQueuedError('its login is waiting')
  }
  const toAgent = ({ status }: DeviceSource) => ({
    seen: Date.now(),
    skew: 0,
    info: { device: status, heartbeatMs: 15_000 },
  })
  const getState = (source: DeviceSource) =>
    evaluateLiveness(toAgent(source), { markerTime: Date.now(), writableSince: 0 }, Date.now()).deviceState
  const listReasons = ({ unreadable }: DeviceSource) => [
    ...new Set(Object.values(unreadable).map(({ why }) => why)),
  ]

  test('has not answered, also after a move', async () => {
    device.intercept = queue
    const source = start()
    expect(getState(source)).toBe('pending')
    await advance(10 * MINUTE)
    expect([getState(source), getLastContact(toAgent(source))]).toEqual(['pending', 0])
    expect(listReasons(source)).toEqual([AWAITING_FIRST_POLL])
    expect(findLoginStanding(source.status, 1)).toBe('unknown')
    expect(getState(start(source))).toBe('pending')
  })

  test('has no current table and no failed one, and is read in full when its turn comes', async () => {
    const source = start()
    await advance(SECOND)
    const { answered } = source.status
    device.intercept = queue
    await advance(10 * MINUTE)
    expect([getState(source), source.status.answered]).toEqual(['pending', answered])
    expect(Object.keys(source.unreadable)).toEqual(['link', 'route'])
    expect(listReasons(source)).toEqual([AWAITING_FIRST_POLL])
    device.intercept = () => {}
    await advance(22 * SECOND)
    expect([getState(source), source.unreadable]).toEqual(['ok', {}])
  })

  test('is reported after 15 minutes', async () => {
    device.intercept = queue
    const source = start()
    await advance(16 * MINUTE)
    expect(getState(source)).toBe('login-refused')
    expect(source.status).toMatchObject({ isWithheld: true, reason: 'its login is waiting' })
    device.intercept = () => {}
    await advance(22 * SECOND)
    expect([getState(source), source.unreadable]).toEqual(['ok', {}])
  })

  test('stays unreachable if it was', async () => {
    device.intercept = timeOut
    const source = start()
    await advance(MINUTE)
    device.intercept = queue
    await advance(20 * MINUTE)
    expect([getState(source), listReasons(source)]).toEqual(['unreachable', ['no answer']])
  })
})

describe('a device that stops answering', () => {
  test('is not unreachable after one lost poll, and its tables stay readable', async () => {
    const source = start()
    await advance(SECOND)
    device.intercept = timeOut
    source.trigger()
    await advance(6 * SECOND - 1)
    const seen: string[] = []
    device.intercept = () => void seen.push(`${source.status.state} ${source.unreadable.link?.why}`)
    await advance(SECOND)
    expect(seen[0]).toBe('ok undefined')
    expect(source.unreadable).toEqual({})
  })

  test.each([1, 20, 40, 50, 59])(
    'has no unreadable table before it is unreachable, from second %i',
    async (second) => {
      const source = start()
      await advance(second * SECOND)
      device.intercept = timeOut
      for (let i = 0; i < 30; i++) {
        expect(source.status.state === 'ok' && source.unreadable).toBeOneOf([false, {}])
        await advance(SECOND)
      }
      expect(source.unreadable.link.why).toBe('no answer')
    },
  )

  test('only for some tables has those unreadable', async () => {
    const source = start()
    await advance(SECOND)
    device.intercept = (scope) => (scope === 'tables' ? timeOut() : undefined)
    await advance(90 * SECOND)
    expect([source.status.state, Object.keys(source.unreadable)]).toEqual(['ok', ['route']])
  })

  test('never has its old rows taken for current if it then answers only some polls', async () => {
    const source = start()
    await advance(SECOND)
    device.intercept = timeOut
    await advance(5 * MINUTE)
    device.intercept = (scope) => (scope === 'tables' ? timeOut() : undefined)
    for (let i = 0; i < 60; i++) {
      await advance(SECOND)
      expect(source.status.state !== 'ok' || 'route' in source.unreadable).toBe(true)
    }
    expect(source.status.state).toBe('ok')
  })

  test('is unreachable within 30 s, and stays so until all its tables are read again', async () => {
    const source = start()
    await advance(SECOND)
    device.intercept = timeOut
    await advance(30 * SECOND)
    expect(source.status).toMatchObject({ state: 'unreachable', reason: 'no answer' })
    const tablePolls = countPolls('tables')
    await advance(5 * MINUTE)
    expect(countPolls('tables')).toBe(tablePolls)
    device.intercept = (scope) => (scope === 'tables' ? sleep(MINUTE) : undefined)
    await advance(30 * SECOND)
    expect(source.status.state).toBe('unreachable')
    await advance(MINUTE)
    expect(source.status).toMatchObject({ state: 'ok' })
    expect(source.status.reason).toBeUndefined()
  })
})

describe('a refused login', () => {
  test('that was withheld is tried again each minute', async () => {
    device.intercept = () => Promise.reject(new LoginWithheldError('its host key has changed'))
    const source = start()
    await advance(10 * SECOND)
    expect(source.status).toMatchObject({ state: 'login-refused', isWithheld: true })
    device.intercept = () => undefined
    await advance(MINUTE)
    expect(source.status).toMatchObject({ state: 'ok' })
    expect(source.status).not.toHaveProperty('isWithheld')
  })

  test('is retried once, then slowly, whatever traps and moves happen', async () => {
    device.intercept = refuse
    let source = start()
    await advance(10 * SECOND)
    expect(source.status).toMatchObject({ state: 'login-refused', reason: 'wrong key' })
    for (let minute = 0; minute < 19; minute++) {
      source.trigger()
      await advance(MINUTE)
      source = start(source)
    }
    expect(device.polls).toHaveLength(2)
    await advance(2 * MINUTE)
    expect(device.polls).toHaveLength(3)
    expect(source.status.state).toBe('login-refused')
  })

  test('is not forgotten because of a poll that fails in another way', async () => {
    device.intercept = () => {
      throw device.polls.length % 2 === 1 ? new LoginRefusedError('wrong key') : new Error('undecodable')
    }
    const source = start()
    await advance(10 * MINUTE)
    expect([source.status.state, device.polls.length]).toEqual(['login-refused', 3])
  })

  test('is retried immediately when the credential is replaced', async () => {
    device.intercept = refuse
    const refused = start()
    await advance(10 * SECOND)
    device.intercept = () => {}
    const source = start(refused, 2)
    await advance(SECOND)
    expect([source.status.state, source.unreadable]).toEqual(['ok', {}])
  })

  test('for some tables only makes those unreadable, at the normal rate', async () => {
    device.intercept = (scope) => (scope === 'tables' ? refuse() : undefined)
    const source = start()
    await advance(10 * MINUTE)
    expect([source.status.state, source.unreadable.route.why]).toEqual(['ok', 'wrong key'])
    expect(countPolls('tables')).toBe(11)
  })
})

describe('after a move', () => {
  test('the fields of a link that cannot be read keep their stored values for a while', async () => {
    const emitted: unknown[] = []
    const sink = { onRows: (_: unknown, rows: unknown) => emitted.push(rows), onHealthChange() {} }
    const tables = new DeviceTables(sink, [{ interface: 'p1', state: 'up', pvid: 10 }])
    const row = { interface: 'p1', state: 'down', pvid: null }
    for (const wait of [0, MINUTE, 2 * MINUTE]) {
      await advance(wait)
      tables.record(
        'state',
        new Map([[linkTable, { state: 'read', rows: [row], unreadFields: ['pvid'] }]]),
        0,
      )
    }
    expect(emitted).toEqual([[{ ...row, pvid: 10 }], [{ ...row, pvid: 10 }], [row]])
  })

  test('no table changes its state', async () => {
    const before = start()
    await advance(20 * SECOND)
    const after = start(before)
    expect([after.unreadable, after.notProvided]).toEqual([{}, before.notProvided])
    expect(after.status).toEqual(before.status)
  })

  test('the first response is reported immediately', async () => {
    const before = start()
    await advance(20 * SECOND)
    const after = start(before)
    const movedAt = Date.now()
    await advance(SECOND)
    expect(after.answers).toContain(movedAt)
  })

  test('rows that have not been polled for minutes are not current', async () => {
    const before = start()
    await advance(SECOND)
    await before.stop()
    await advance(5 * MINUTE)
    const awaited = { why: AWAITING_FIRST_POLL }
    const { unreadable } = start(before)
    expect(Object.keys(unreadable)).toEqual(['link', 'route'])
    expect(unreadable).toMatchObject({ link: awaited, route: awaited })
  })

  test('a table that has vanished with its rows stays unreadable, until the device is added again', async () => {
    let source = start()
    await advance(SECOND)
    device.routes = { state: 'not-provided' }
    for (let moves = 0; moves < 3; moves++) {
      await advance(2 * MINUTE)
      expect(source.unreadable.route.why).toMatch(/^the device no longer provides it/)
      expect(source.emitted).not.toContain('route 0')
      source = start(source)
    }
    source = start(source, 2)
    await advance(SECOND)
    expect(source.emitted).toContain('route 0')
    expect([source.unreadable, source.notProvided]).toEqual([{}, expect.arrayContaining(['route'])])
  })
})
