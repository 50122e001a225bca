import fc from 'fast-check'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  type ChangeLogEntry,
  parseLogEntry,
  parseStoredRowText,
  type RawStreamEntry,
} from '../../../../src/protocol/core/batch.ts'
import { isSampleInterfaceName } from '../../../../src/protocol/stats/samples.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
import { startStore } from '../../../support/redis.ts'
import { countRuns } from '../../../support/thorough.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
let hosts = 0

beforeAll(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterAll(() => store.stop())

/** Registers a new host, and returns helpers to act as its agent. */
async function createAgent(host = `leaf${++hosts}`) {
  const call = (name: string, ...args: (string | number)[]) =>
    network.call('FCALL', name, 0, host, ...args) as Promise<string[]>
  await call('netq_hello', 'aa', 'bb', 1000, AGENT_SECRET)
  const state = async () => {
    const hash = await store.admin.hgetall(keys.state('link', host))
    return Object.fromEntries(Object.entries(hash).map(([key, text]) => [key, parseStoredRowText(text).row]))
  }
  const log = async () => {
    const entries = await readHostLog(host)
    return entries.map(({ prev, seq, text }) => `${prev}>${seq} ${text}`)
  }
  return {
    host,
    call,
    state,
    log,
    apply: (prev: number, seq: number, payload: string) =>
      call('netq_push', 'bb', prev, seq, 2000, '', payload),
  }
}

async function readHostLog(host: string): Promise<ChangeLogEntry[]> {
  const entries = (await store.admin.xrange(keys.log, '-', '+')) as RawStreamEntry[]
  return entries.map(parseLogEntry).filter((entry) => entry.host === host)
}

async function readHostStats(host: string): Promise<Record<string, string>[]> {
  const entries = (await store.admin.xrange(keys.stats, '-', '+')) as [string, string[]][]
  const pairs = (fields: string[]) =>
    fields.flatMap((name, i) => (i % 2 === 0 ? [[name, fields[i + 1]!]] : []))
  return entries.map(([, fields]) => Object.fromEntries(pairs(fields))).filter(({ h }) => h === host)
}

describe('a batch', () => {
  test('applies the next batch to the state and the log', async () => {
    const { apply, state, log } = await createAgent()
    expect((await apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}\nP\tlink\tswp2\t{"mtu":2}')).slice(0, 2)).toEqual([
      'OK',
      '1',
    ])
    expect((await apply(1, 2, 'D\tlink\tswp2')).slice(0, 2)).toEqual(['OK', '2'])
    expect(await state()).toEqual({ swp1: '{"mtu":1}' })
    expect(await log()).toEqual([
      '0>1 P\tlink\tswp1\t{"mtu":1}\nP\tlink\tswp2\t{"mtu":2}',
      '1>2 D\tlink\tswp2',
    ])
  })

  test('applies several changes to one row in order, and logs the previous row for each', async () => {
    const { host, apply, state, log } = await createAgent()
    const lines = [
      'P\tlink\tswp1\t{"mtu":1}',
      'P\tlink\tswp1\t{"mtu":2}',
      'D\tlink\tswp1',
      'P\tlink\tswp1\t{"mtu":3}',
    ]
    await apply(0, 1, `${lines.join('\n')}\n`)
    expect(await state()).toEqual({ swp1: '{"mtu":3}' })
    expect(await log()).toEqual([`0>1 ${lines.join('\n')}`])
    expect((await readHostLog(host))[0]!.before).toEqual(['', '{"mtu":1}', '{"mtu":2}', ''])
  })

  test('is acknowledged again if it was already applied, and changes nothing', async () => {
    const { apply, state, log } = await createAgent()
    await apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}')
    expect((await apply(0, 1, 'P\tlink\tswp1\t{"mtu":9}')).slice(0, 2)).toEqual(['OK', '1'])
    expect(await state()).toEqual({ swp1: '{"mtu":1}' })
    expect(await log()).toHaveLength(1)
  })

  test('replies GAP with the last applied sequence number to a batch that is out of order', async () => {
    const { apply, state } = await createAgent()
    await apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}')
    expect((await apply(2, 3, 'P\tlink\tswp1\t{"mtu":9}')).slice(0, 2)).toEqual(['GAP', '1'])
    expect(await state()).toEqual({ swp1: '{"mtu":1}' })
  })

  test('applies a gap in one step, and logs its reason', async () => {
    const { apply, log } = await createAgent()
    await apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}')
    expect((await apply(1, 7, 'G\t2\t7\tthe spool was full')).slice(0, 2)).toEqual(['OK', '7'])
    expect(await log()).toContain('1>7 G\t2\t7\tthe spool was full')
  })

  test('a full sync deletes missing rows, keeps the timestamps of unchanged rows, and logs only changes', async () => {
    const { host, apply, state, log } = await createAgent()
    await apply(0, 1, 'P\tlink\ta\t{"mtu":1}\nP\tlink\tb\t{"mtu":2}\nP\tlink\tc\t{"mtu":3}')
    const before = await store.admin.hget(keys.state('link', host), 'a')
    await apply(1, 2, 'B\tlink\nS\tlink\ta\t{"mtu":1}')
    await apply(2, 3, 'S\tlink\tb\t{"mtu":22}\nE\tlink')
    expect(await state()).toEqual({ a: '{"mtu":1}', b: '{"mtu":22}' })
    expect(await store.admin.hget(keys.state('link', host), 'a')).toBe(before)
    expect((await log()).slice(1)).toEqual(['2>3 P\tlink\tb\t{"mtu":22}\nD\tlink\tc'])
  })

  test('a full sync interrupted by a gap deletes nothing', async () => {
    const { apply, state } = await createAgent()
    await apply(0, 1, 'P\tlink\ta\t{"mtu":1}\nP\tlink\tb\t{"mtu":2}')
    await apply(1, 2, 'B\tlink\nS\tlink\ta\t{"mtu":1}')
    await apply(2, 3, 'G\t3\t3\tthe spool was full')
    await apply(3, 4, 'S\tlink\tc\t{"mtu":3}\nE\tlink')
    expect(Object.keys(await state()).sort()).toEqual(['a', 'b', 'c'])
    await apply(4, 5, 'E\tlink')
    expect(Object.keys(await state()).sort()).toEqual(['a', 'b', 'c'])
  })

  test("appends a batch's samples to the statistics exactly once, and not to the state or the log", async () => {
    const { host, apply, state, log } = await createAgent()
    const samples =
      'A\tinterface-stats\tswp1\t{"rx_bytes":18014398509481985}\nA\tinterface-stats\tswp2.100\t{}'
    await apply(0, 1, samples)
    await apply(0, 1, samples)
    expect(await readHostStats(host)).toMatchObject([
      { d: 'swp1\t{"rx_bytes":18014398509481985}\nswp2.100\t{}' },
    ])
    expect(await state()).toEqual({})
    expect(await log()).toEqual([])
  })

  test.each([
    ...['Ethernet1/1', 'xe-0/0/0:1', 'Slot: 0 Port: 1', 'a,b=(c) "d" \\', 'x'.repeat(128)].map(
      (name) => [name, true] as const,
    ),
    ...['', ' swp1', 'swp1 ', 'swp\r1', 'swp\u001b1', 'swp\u007f', 'swpé', 'x'.repeat(129)].map(
      (name) => [name, false] as const,
    ),
  ])('agrees with isSampleInterfaceName that %j is %s', async (name, isValid) => {
    const { host, apply } = await createAgent()
    expect(isSampleInterfaceName(name)).toBe(isValid)
    const [status, , , , , , reason] = await apply(0, 1, `A\tinterface-stats\t${name}\t{}`)
    expect(`${status} ${reason}`).toMatch(isValid ? /^OK $/ : /^REFUSED .*not a valid sample/)
    expect(await readHostStats(host)).toMatchObject(isValid ? [{ d: `${name}\t{}` }] : [])
  })

  test('corrects sample times for a skew above 5 s, and ignores jitter in the skew', async () => {
    const { host, call } = await createAgent()
    const sample = 'A\tinterface-stats\tswp1\t{}'
    const measureOffset = async (behindMs: number, session: string, seq: number) => {
      const now = Date.now()
      await call('netq_hello', 'aa', session, now - behindMs, AGENT_SECRET)
      await call('netq_push', session, seq - 1, seq, now - 60_000 - behindMs, '', sample)
      return Number((await readHostStats(host)).at(-1)!.t) - (now - 60_000)
    }
    expect(await measureOffset(4000, 'e1', 1)).toBe(-4000)
    const first = await measureOffset(20_000, 'e2', 2)
    expect(Math.abs(first)).toBeLessThan(900)
    // The skew appears 300 ms larger. The correction does not change, so the time is 300 ms earlier.
    expect(await measureOffset(20_300, 'e3', 3)).toBe(first - 300)
    expect(await measureOffset(0, 'e4', 4)).toBe(0)
  })

  test("corrects a row's time by the skew at ingest, not by a later one", async () => {
    const { host, call } = await createAgent()
    const readTimes = async (key: string) => {
      const stored = await store.admin.hget(keys.state('link', host), key)
      return stored!.split(' ').slice(0, 2).map(Number) as [number, number]
    }
    // A switch whose clock is in the year 2000 sends changes from a minute ago, and from an hour ago when it
    // could not reach a server.
    const now = Date.now()
    const behind = now - 946_684_830_000
    await call('netq_hello', 'aa', 'e1', now - behind, AGENT_SECRET)
    await call('netq_push', 'e1', 0, 1, now - behind - 60_000, '', 'P\tlink\ta\t{"mtu":1}')
    await call('netq_push', 'e1', 1, 2, now - behind - 3_600_000, '', 'P\tlink\tb\t{"mtu":1}')
    await call('netq_beat', 'e1', Date.now(), encodeHeartbeat())
    for (const [key, age] of [
      ['a', 60_000],
      ['b', 3_600_000],
    ] as const) {
      const [received, seen] = await readTimes(key)
      expect(Math.abs(received - now)).toBeLessThan(60_000)
      expect(Math.abs(now - age - seen)).toBeLessThan(10_000)
    }
    // A future time is clamped to the time of receipt, and a negative one to 0.
    await call('netq_push', 'e1', 2, 3, Date.now() + 3_600_000, '', 'P\tlink\tc\t{"mtu":1}')
    const [received, seen] = await readTimes('c')
    expect(seen).toBe(received)
    await call('netq_hello', 'aa', 'e2', Date.now() + 3_600_000, AGENT_SECRET)
    await call('netq_push', 'e2', 3, 4, 5, '', 'P\tlink\td\t{"mtu":1}')
    expect((await readTimes('d'))[1]).toBe(0)
  })

  test('replaces a sample time in the future with the time of receipt', async () => {
    const { host, call } = await createAgent()
    await call('netq_hello', 'aa', 'ee', Date.now(), AGENT_SECRET)
    await call('netq_push', 'ee', 0, 1, Date.now() + 3_600_000, '', 'A\tinterface-stats\tswp1\t{}')
    expect(Math.abs(Number((await readHostStats(host))[0]!.t) - Date.now())).toBeLessThan(60_000)
  })

  test.each([
    ['an empty payload', ''],
    ['a sample of thousands of digits', `A\tinterface-stats\tswp1\t{"rx_bytes":${'9'.repeat(2000)}}`],
    ['a deletion with an oversized key', `D\tlink\t${'k'.repeat(2000)}`],
    ['thousands of empty lines', `${'\n'.repeat(2000)}D\tlink\tswp1`],
    ['a sample of another table', 'A\tlink\tswp1\t{"rx_bytes":1}'],
    ['a sample that would need an escape', 'A\tinterface-stats\tswp1\t{"a":"\\n"}'],
    ['a sample that is not JSON', 'A\tinterface-stats\tswp1\t{"rx_bytes":}'],
    ['an unknown change', 'X\tlink\tswp1\t{}'],
    ['a row that is not an object', 'P\tlink\tswp1\t[1]'],
    ['a change without a key', 'P\tlink\t{"mtu":1}'],
    ['an invalid table name', 'P\t../../x\tswp1\t{"mtu":1}'],
    ['a change without a table', 'P\t\tswp1\t{}'],
    ['a key of more than 1024 bytes', `P\tlink\t${'x'.repeat(1025)}\t{}`],
    ['a key without a row before another line', 'P\tlink\tswp1\nP\tlink\tswp2\t{}'],
    ['more than a thousand lines', 'D\tlink\tx\n'.repeat(1001)],
    ['the ends of two full syncs', 'B\tlink\nE\tlink\nB\tlink\nE\tlink'],
  ])('rejects the whole batch with a reason if it has %s', async (_, line) => {
    const { apply, state, log } = await createAgent()
    await apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}')
    const payload = line === '' ? '' : `P\tlink\tswp1\t{"mtu":7}\n${line}`
    const [status, , , , , seq, reason] = await apply(1, 2, payload)
    expect(`${status} ${seq} ${reason}`).toMatch(/^REFUSED 2 .+/)
    expect(await state()).toEqual({ swp1: '{"mtu":1}' })
    expect(await log()).toHaveLength(1)
    expect((await apply(1, 2, 'D\tlink\tswp1')).slice(0, 2)).toEqual(['OK', '2'])
  })

  test.each([
    ['x', 2],
    [1, 'y'],
    [-1, 2],
    [2, 2],
    [1.5, 2],
  ])('rejects the sequence numbers %s and %s', async (prev, seq) => {
    const { call } = await createAgent()
    expect((await call('netq_push', 'bb', prev, seq, 2000, '', 'D\tlink\tswp1'))[0]).toBe('REFUSED')
  })

  test('never stores anything but rows, whatever the payload', async () => {
    const { apply, state } = await createAgent()
    let lastSeq = 0
    const fragment = fc.oneof(
      fc.constantFrom('P', 'D', 'S', 'B', 'E', 'G', '\t', '\n', 'link', 'k', '{"a":1}', '{}', '{', '\0'),
      fc.string(),
    )
    await fc.assert(
      fc.asyncProperty(fc.array(fragment, { maxLength: 12 }), async (pieces) => {
        const [status, applied] = await apply(lastSeq, lastSeq + 1, pieces.join(''))
        expect(['OK', 'REFUSED']).toContain(status)
        lastSeq = Number(applied)
        for (const row of Object.values(await state())) expect(row).toMatch(/^\{[^\n]*\}$/)
      }),
      { numRuns: countRuns(400) },
    )
  })

  test('logs each batch exactly once and in order, however batches are reordered or repeated', async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 40 }),
        async (sends) => {
          const { apply, log } = await createAgent()
          let lastSeq = 0
          for (const seq of sends)
            lastSeq = Number((await apply(seq - 1, seq, `P\tlink\tswp${seq}\t{"mtu":${seq}}`))[1])
          const seqs = (await log()).map((entry) => Number(/>(\d+) /.exec(entry)![1]))
          expect(seqs).toEqual(Array.from({ length: lastSeq }, (_, i) => i + 1))
        },
      ),
      { numRuns: countRuns(60) },
    )
  })
})

test('a heartbeat that is not strict JSON is rejected', async () => {
  const { call } = await createAgent()
  for (const info of ['{"version":NaN}', '{"a":"\n"}', '{']) {
    await expect(call('netq_beat', 'bb', 1000, info), info).rejects.toThrow(/REFUSED/)
  }
})

test("a heartbeat's list of unreadable tables is validated and size-limited", async () => {
  const { call } = await createAgent()
  const beat = (unreadable: unknown) =>
    call('netq_beat', 'bb', 1000, encodeHeartbeat({ version: '0.2.0', unreadable, newer: [1] }))
  const entry = { since: 1795446667087, read: 1795446667000, why: 'vtysh did not end within 10 s' }
  const many = (n: number) =>
    Object.fromEntries(Array.from({ length: n }, (_, i) => [`t${i}`, { since: 1, why: '' }]))
  for (const good of [{}, { bgp: entry }, { bgp: { since: 1, why: '' } }, many(40)])
    expect((await beat(good))[0]).toBe('OK')
  for (const bad of [
    'bgp',
    7,
    null,
    ['bgp'],
    many(41),
    { bgp: 'hangs' },
    { 'B\u001b': entry },
    { ['b'.repeat(41)]: entry },
    { bgp: { ...entry, since: 'then' } },
    { bgp: { ...entry, read: 'then' } },
    { bgp: { ...entry, why: 7 } },
    { bgp: { ...entry, why: 'x'.repeat(501) } },
  ])
    await expect(beat(bad), JSON.stringify(bad)).rejects.toThrow(/REFUSED malformed heartbeat/)
})

test('the heartbeat interval is clamped, and defaults to 30 s', async () => {
  const { host, call } = await createAgent()
  for (const [info, expected] of [
    ['{}', 30_000],
    ['{"heartbeatMs":300000}', 300_000],
    ['{"heartbeatMs":1e300}', 300_000],
    ['{"heartbeatMs":-5}', 1000],
    ['{"heartbeatMs":"often"}', 30_000],
  ]) {
    await call('netq_beat', 'bb', 1000, encodeHeartbeat(JSON.parse(info!)))
    expect(Number(await store.admin.hget(keys.agent(host), 'heartbeat')), String(info)).toBe(expected)
  }
})

describe('the writer of a host', () => {
  test('keeps a default name between two heartbeats, even with a long interval', async () => {
    const { host, call } = await createAgent('switch')
    await call('netq_beat', 'bb', 1000, encodeHeartbeat({ heartbeatMs: 300000 }))
    const helloAfterSilence = async (ms: number) => {
      await store.admin.hset(keys.agent(host), 'seen', Date.now() - ms)
      return call('netq_hello', 'cc', 'dd', 1000, 'o'.repeat(43))
    }
    await expect(helloAfterSilence(890_000)).rejects.toThrow(/NOTADMITTED/)
    expect((await helloAfterSilence(901_000))[0]).toBe('OK')
  })

  test('cannot be replaced by a second agent while it is alive', async () => {
    const { call } = await createAgent('cumulus')
    await expect(call('netq_hello', 'cc', 'dd', 1000, 'o'.repeat(43))).rejects.toThrow(
      /NOTADMITTED another agent uses the hostname cumulus/,
    )
  })

  test('invalidates its previous session with each hello', async () => {
    const { apply, call, state } = await createAgent()
    await call('netq_hello', 'aa', 'ee', 1000, AGENT_SECRET)
    await expect(apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}')).rejects.toThrow(/FOREIGN/)
    expect(await state()).toEqual({})
  })
})

describe('an unauthenticated network client', () => {
  test('can call the agent functions, which return no stored data', async () => {
    const { apply } = await createAgent()
    const reply = await apply(0, 1, 'P\tlink\tswp1\t{"mtu":1}')
    expect(String(reply)).not.toContain('mtu')
    for (const [name, ...args] of [['netq_hosts'], ['netq_rows', 'link', 'spine1']])
      await expect(network.call('FCALL', name!, 0, ...args)).rejects.toThrow('Function not found')
  })

  test('is rejected by every server-only function before it reads anything', async () => {
    const forAgents = ['netq_beat', 'netq_hello', 'netq_push', 'netq_sample', 'netq_vouched']
    const [library] = (await store.admin.call('FUNCTION', 'LIST')) as unknown[][]
    const functions = library![library!.indexOf('functions') + 1] as string[][]
    const forPollers = ['netq_poller_beat', 'netq_poller_hello', 'netq_poller_logins', 'netq_poller_reach']
    const forServers = functions
      .map(([, name]) => name!)
      .filter((name) => !forAgents.includes(name) && !forPollers.includes(name))
    expect(forServers.length).toBeGreaterThan(12)
    const expected = () => Promise.all([store.admin.hgetall(keys.cluster), store.admin.hgetall(keys.limits)])
    const before = await expected()
    // Without the check, `netq_names` would scan all hosts, and `netq_record` would return OK.
    for (const name of forServers)
      for (const args of [[], ['x', '1', '127.0.0.1']])
        await expect(network.call('FCALL', name, 0, ...args), name).rejects.toThrow(
          'only the servers may call',
        )
    for (const name of forPollers)
      for (const args of [[], ['x', '127.0.0.1']])
        await expect(network.call('FCALL', name, 0, ...args), name).rejects.toThrow('invalid poller key')
    expect(await expected()).toEqual(before)
  })

  test('cannot write, list, read or administer through any other Redis command', async () => {
    const commands = (await store.admin.call('COMMAND')) as [string, number, ...unknown[]][]
    const allowed = new Set<string>()
    const subcommands = (await store.admin.call('COMMAND', 'LIST')) as string[]
    for (const name of subcommands) {
      const words = name.split('|')
      const arity = Math.abs(commands.find(([known]) => known === words[0])?.[1] ?? 1)
      // Try the minimum number of arguments and a few more: some commands take keys only after an option.
      for (const extra of [0, 1, 2, 3]) {
        const rest = Array.from({ length: Math.max(0, arity - words.length) + extra }, () => 'nq:guess')
        const verdict = await store.admin
          .call('ACL', 'DRYRUN', 'default', ...words, ...rest)
          .catch(() => 'refused')
        if (verdict === 'OK') allowed.add(name)
      }
    }
    // Redis allows AUTH, HELLO, QUIT and RESET for everyone; they affect only the connection.
    expect([...allowed].sort()).toEqual([
      'auth',
      'client|setname',
      'fcall',
      'hello',
      'ping',
      'quit',
      'reset',
      'role',
      'time',
      'wait',
    ])
  })

  test('cannot see key names or the source of the functions', async () => {
    for (const command of [
      ['KEYS', '*'],
      ['SCAN', '0'],
      ['RANDOMKEY'],
      ['FUNCTION', 'LIST', 'WITHCODE'],
      ['FUNCTION', 'DUMP'],
      ['ACL', 'LIST'],
      ['MONITOR'],
      ['CONFIG', 'GET', '*'],
    ]) {
      await expect(network.call(command[0]!, ...command.slice(1)), command.join(' ')).rejects.toThrow(
        /NOPERM/,
      )
    }
  })
})
