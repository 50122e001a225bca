import { describe, expect, it, onTestFinished } from 'vitest'
import { encodeElement, encodeInteger, encodeOid, encodeString } from '../../../lab/snmp/ber.ts'
import {
  type FakeRequest,
  FakeSnmpAgent,
  type FakeVarbind,
  type Misbehavior,
} from '../../../lab/snmp/fake-agent.ts'
import { V2C_LOGIN, V3_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { DeviceUnreachableError, LoginRefusedError } from '../../../src/collect/driver.ts'
import { type ClientLimits, SnmpClient } from '../../../src/poller/snmp/client.ts'
import type { SnmpLogin } from '../../../src/settings/devices/credential.ts'

const UPTIME = '1.3.6.1.2.1.1.3.0'
const A = '1.3.6.1.4.1.9.1'
const B = '1.3.6.1.4.1.9.2'
const C = '1.3.6.1.4.1.9.10'
const INDEXES = Array.from({ length: 100 }, (_, i) => i + 1)
const COLUMN_A = new Map(INDEXES.map((i) => [`${i}`, i]))
const RECORDS: FakeVarbind[] = [
  [UPTIME, encodeInteger(7, 0x43)],
  ...INDEXES.map((i): FakeVarbind => [`${A}.${i}`, encodeInteger(i)]),
  [`${B}.50`, encodeString('sparse')],
]
const GARBAGE = Buffer.from('garbage')
/** The fake shares the client's event loop, so a stall cannot make it late. */
const waitsMs = { request: [20, 20], probe: [20, 20], patient: [40, 40] }
const { signal } = new AbortController()
const countValues = ({ oids, repetitions }: FakeRequest) => oids.length * Math.max(repetitions, 1)

describe.each<SnmpLogin>([V2C_LOGIN, V3_LOGIN])('the client against a fake agent, with $type', (login) => {
  async function connect(misbehavior?: Misbehavior, records = RECORDS, limits: ClientLimits = {}) {
    const agent = new FakeSnmpAgent(records)
    const requests: FakeRequest[] = []
    agent.misbehavior = (request, right) => {
      requests.push(request)
      return misbehavior?.(request, right) ?? [right]
    }
    const port = await agent.listen()
    const client = new SnmpClient({ address: '127.0.0.1', port }, login, { waitsMs, ...limits })
    onTestFinished(() => {
      client.close()
      agent.close()
    })
    return { client, requests }
  }

  /** Expects an error that costs one table, and not the device. */
  async function expectTableError(result: Promise<unknown>, text: RegExp): Promise<void> {
    const error = (await result.catch((thrown) => thrown)) as Error
    expect(error.constructor).toBe(Error)
    expect(error.message).toMatch(text)
  }

  const onWalks =
    (misbehavior: Misbehavior): Misbehavior =>
    (request, right) =>
      request.repetitions > 0 ? misbehavior(request, right) : [right]

  it('walks full, sparse and absent columns side by side', async () => {
    const { client } = await connect()
    const sparse = new Map([['50', Buffer.from('sparse')]])
    expect(await client.walk([A, B, C], signal)).toEqual([COLUMN_A, sparse, new Map()])
  })

  it('survives an IpAddress of the wrong length, in a column and behind it', async () => {
    const records = [[], [1, 2], [10, 0, 0, 1]].map(
      (bytes, i): FakeVarbind => [`${B}.${i + 1}`, encodeElement(0x40, Buffer.from(bytes))],
    )
    const { client } = await connect(undefined, [...RECORDS.slice(0, -1), ...records])
    const [first, second] = await client.walk([A, B], signal)
    expect(first).toEqual(COLUMN_A)
    expect(Object.fromEntries(second)).toEqual({ 2: Buffer.from([1, 2]), 3: '10.0.0.1' })
  })

  it('converts each type', async () => {
    const values: [Buffer, unknown][] = [
      [encodeElement(0x02, Buffer.from([0xff])), -1],
      [encodeInteger(2 ** 32 - 1, 0x41), 2 ** 32 - 1],
      ...[0n, 2n ** 50n, 2n ** 60n, 2n ** 64n - 1n].map((n): [Buffer, bigint] => [encodeInteger(n, 0x46), n]),
      [encodeElement(0x46, Buffer.alloc(8, 0xff)), 2n ** 64n - 1n],
      [encodeElement(0x40, Buffer.from([192, 0, 2, 1])), '192.0.2.1'],
      [encodeOid(A), A],
      [encodeElement(0x05), undefined],
    ]
    const records = values.map(([bytes], i): FakeVarbind => [`${C}.${i}`, bytes])
    const { client } = await connect(undefined, records)
    const oids = records.map(([oid]) => oid)
    expect(await client.get(oids, signal)).toEqual(values.map(([, value]) => value))
  })

  const answerWith = (...oids: string[]) =>
    onWalks(() => [{ varbinds: oids.map((oid) => [oid, encodeInteger(1)]) }])

  it.each<[string, Misbehavior, RegExp]>([
    ['repeats an OID', answerWith(`${A}.1`), /repeats entries/],
    ['cycles', answerWith(`${A}.1`, `${A}.2`, `${A}.3`), /repeats entries/],
    ['echoes the column', answerWith(A), /goes backward/],
    ['jumps to an earlier table', answerWith(`${A}.1`, UPTIME), /goes backward/],
    ['answers without values', answerWith(), /empty answer/],
    ['answers with garbage', onWalks(() => [GARBAGE]), /undecodable/],
    ['answers with garbage twice', onWalks(() => [GARBAGE, GARBAGE]), /undecodable/],
    ['always reports tooBig', onWalks(() => [{ varbinds: [], errorStatus: 1 }]), /TooBig/],
    ['reports genErr', onWalks(() => [{ varbinds: [], errorStatus: 5 }]), /GeneralError/],
    ['denies one table', onWalks(() => [{ varbinds: [], errorStatus: 16 }]), /AuthorizationError/],
    ['ignores one table', onWalks(() => []), /answers, but not in time/],
  ])('fails only the walk if the agent %s', async (_, misbehavior, text) => {
    const { client } = await connect(misbehavior)
    await expectTableError(client.walk([A], signal), text)
    expect(await client.get([UPTIME], signal)).toEqual([7])
  })

  it.each([
    ['an unknown type', encodeElement(0x4f, Buffer.from([1]))],
    ['a Counter64 of 80 bits', encodeElement(0x46, Buffer.alloc(10, 1))],
    ['a string that is cut off', Buffer.from([0x04, 0x7f, 1])],
  ])('fails only the column that has %s', async (_, value) => {
    const { client } = await connect(undefined, [...RECORDS, [`${B}.60`, value]])
    await expectTableError(client.walk([B], signal), /undecodable|malformed/)
    expect(await client.walk([A], signal)).toEqual([COLUMN_A])
  })

  it('takes OIDs out of order, and an entry that comes twice', async () => {
    const { client } = await connect(answerWith(`${A}.2`, `${A}.1`, `${A}.1`, `${B}.1`))
    expect([...(await client.walk([A], signal))[0]!.keys()]).toEqual(['2', '1'])
  })

  it.each<[string, Misbehavior]>([
    ['reports tooBig', () => [{ varbinds: [], errorStatus: 1 }]],
    ['stays silent', () => []],
    ['sends nothing but a header', () => [{ varbinds: [] }]],
  ])('requests less, and remembers it, if the agent %s beyond 8 values', async (_, refuse) => {
    const { client, requests } = await connect((request, right) =>
      countValues(request) > 8 ? refuse(request, right) : [right],
    )
    expect(await client.walk([A, A], signal)).toEqual([COLUMN_A, COLUMN_A])
    requests.length = 0
    expect(await client.walk([A], signal)).toEqual([COLUMN_A])
    expect(Math.max(...requests.map(countValues))).toBeLessThanOrEqual(8)
  })

  it('goes on if the agent cuts its responses in the middle of a row', async () => {
    const { client } = await connect((_, right) => [{ varbinds: right.varbinds.slice(0, 2) }])
    expect(await client.walk([A, A, A], signal)).toEqual([COLUMN_A, COLUMN_A, COLUMN_A])
  })

  it('splits a Get request that is too big, or has an unknown name', async () => {
    const { client } = await connect(({ oids }, right) => [
      oids.length > 2 || oids.includes(C) ? { ...right, errorStatus: oids.length > 2 ? 1 : 2 } : right,
    ])
    expect(await client.get([`${A}.1`, `${A}.2`, C, `${A}.4`], signal)).toEqual([1, 2, undefined, 4])
  })

  it('refuses the value of another object', async () => {
    const { client } = await connect(() => [{ varbinds: [RECORDS[1]!] }])
    await expectTableError(client.get([UPTIME], signal), /another object/)
  })

  it.each<[ClientLimits['walk'] & object, RegExp]>([
    [{ rows: 500 }, /more than 500 entries/],
    [{ bytes: 10_000 }, /more than 0.01 MB/],
    [{ timeMs: 10 }, /more than 0.01 s/],
  ])('ends an endless table at %o', async (walk, text) => {
    let next = 0
    const endless = () => [{ varbinds: INDEXES.map((): FakeVarbind => [`${A}.${next++}`, encodeInteger(1)]) }]
    const { client } = await connect(endless, RECORDS, { walk })
    await expectTableError(client.walk([A], signal), text)
  })

  it('lets the caller lower the limit of rows', async () => {
    const { client } = await connect()
    expect(await client.walk([A], signal, { maxRows: 100 })).toEqual([COLUMN_A])
    await expectTableError(client.walk([A], signal, { maxRows: 99 }), /more than 99 entries/)
  })

  it('selects a VLAN for one walk, and does not blame the device for a VLAN that it ignores', async () => {
    const { client, requests } = await connect(({ scope }, right) => (scope.endsWith('99') ? [] : [right]))
    await client.walk([B], signal, { vlan: 25 })
    await client.get([UPTIME], signal)
    expect([...new Set(requests.map(({ scope }) => scope))]).toEqual(
      login.type === 'snmp-v2c' ? ['lab-community@25', 'lab-community'] : ['vlan-25', ''],
    )
    await expectTableError(client.walk([B], signal, { vlan: 99 }), /not in time/)
  })

  it('survives lost and duplicated responses', async () => {
    let count = 0
    const { client } = await connect((_, right) => (count++ % 2 === 0 ? [] : [right, right]))
    expect(await client.walk([A], signal)).toEqual([COLUMN_A])
  })

  const forged: FakeVarbind[] = [[UPTIME, encodeInteger(666)]]

  it('ignores a response with a wrong ID', async () => {
    const { client } = await connect((_, right) => [{ varbinds: forged, hasWrongId: true }, right])
    expect(await client.get([UPTIME], signal)).toEqual([7])
  })

  it('takes a response from another address only if it is authenticated', async () => {
    const { client } = await connect((_, right) => [{ ...right, isFromOtherAddress: true }])
    const result = await client.get([UPTIME], signal).catch((error) => error)
    if (login.type === 'snmp-v3') expect(result).toEqual([7])
    else expect(result.message).toMatch(/came from 127.0.0.2; add the device with that address/)
  })

  if (login.type === 'snmp-v3')
    it('takes no data without the right digest', async () => {
      const unsigned = await connect((_, right) => [{ varbinds: forged, forgery: 'unsigned' }, right])
      expect(await unsigned.client.get([UPTIME], signal)).toEqual([7])
      const { client } = await connect(() => [{ varbinds: forged, forgery: 'wrong-digest' }])
      await expectTableError(client.get([UPTIME], signal), /undecodable/)
    })

  if (login.type === 'snmp-v3')
    it.each([
      [3, /does not know/, 1],
      [5, /authentication protocol/, 1],
      [6, /privacy protocol/, 1],
      [2, /its own SNMPv3 engine ID or time/, 9],
    ])('gives up if the agent always sends report %i without its time', async (report, text, maxRequests) => {
      const noRetransmission = { waitsMs: { ...waitsMs, request: [3_600_000] } }
      const { client, requests } = await connect(() => [{ varbinds: [], report }], RECORDS, noRetransmission)
      const error = await client.get([UPTIME], signal).catch((thrown) => thrown)
      expect(error).toBeInstanceOf(LoginRefusedError)
      expect(error.message).toMatch(text)
      expect(requests.length).toBeLessThanOrEqual(maxRequests)
    })

  it('fails all waiting calls when the device is dead, with two requests in flight', async () => {
    const agent = new FakeSnmpAgent([])
    const client = new SnmpClient({ address: '127.0.0.1', port: await agent.listen() }, login, { waitsMs })
    onTestFinished(() => client.close())
    agent.close()
    const calls = INDEXES.map(() => client.walk([A], signal).catch((error) => error))
    const errors = new Set(await Promise.all(calls))
    expect([...errors]).toEqual([expect.any(DeviceUnreachableError), expect.any(DeviceUnreachableError)])
  })

  it('answers one caller while the walk of another hangs, and ends calls on an abort and on close', async () => {
    const forever = { waitsMs: { ...waitsMs, request: [3_600_000] } }
    const { client } = await connect(
      onWalks(() => []),
      RECORDS,
      forever,
    )
    const controller = new AbortController()
    const walk = (until: AbortSignal) => client.walk([A], until).catch((error) => error)
    const first = walk(controller.signal)
    expect(await client.get([UPTIME], signal)).toEqual([7])
    const second = walk(signal)
    const waiting = walk(controller.signal)
    controller.abort('too late')
    expect(await Promise.all([first, waiting])).toEqual(['too late', 'too late'])
    client.close()
    expect((await second).message).toMatch(/closed/)
  })
})
