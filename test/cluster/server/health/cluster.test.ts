import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { findPortsInUse } from '../../../../lab/cluster/preflight.ts'
import { runNetqInProcess } from '../../../../lab/cluster/run-cli.ts'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { deriveSecrets } from '../../../../src/base/config/secrets.ts'
import type { HealthResponse } from '../../../../src/cluster/health/probes.ts'
import { HEALTH_PORT } from '../../../../src/protocol/cluster/local-api.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { type ParsedMetric, parseExposition } from '../../../support/server/health/exposition-parser.ts'
import { until } from '../../../support/until.ts'

/** Far above the one-second response deadline, to allow for a busy machine. */
const SLOW_MS = 30_000
let cluster: TestCluster
/** Every response received in the test. */
let responses: string[]

beforeEach(() => {
  cluster = new TestCluster()
  responses = []
})
afterEach(() => cluster.end())

async function request(
  server: LabServer,
  path: string,
  method = 'GET',
): Promise<Response & { body_: string }> {
  const url = `http://${server.address}:${HEALTH_PORT}${path}`
  const response = await fetch(url, { method, signal: AbortSignal.timeout(SLOW_MS) })
  const text = await response.text()
  responses.push(JSON.stringify([...response.headers]), text)
  return Object.assign(response, { body_: text })
}

async function health(server: LabServer, path: string): Promise<HealthResponse & { status: number }> {
  const { status, body_ } = await request(server, path)
  return { status, ...(JSON.parse(body_) as HealthResponse) }
}

async function metrics(server: LabServer): Promise<(name: string, labels?: string) => number | undefined> {
  const parsed: Map<string, ParsedMetric> = parseExposition((await request(server, '/metrics')).body_)
  return (name, labels = '') => parsed.get(`netq_${name}`)?.samples.get(labels)
}

/** Returns the status codes of these endpoints, as in "200 503". */
async function statuses(server: LabServer, ...paths: string[]): Promise<string> {
  return (await Promise.all(paths.map(async (path) => (await request(server, path)).status))).join(' ')
}

function listSecrets({ paths }: LabServer): string[] {
  const { key } = JSON.parse(readFileSync(paths.secrets, 'utf8')) as { key: string }
  const { prefix, ...rest } = deriveSecrets(key)
  return [...Object.values(rest), prefix.split(':')[1]!]
}

/** Returns the exit status and output of `netq config ts check` on a server. */
async function check(server: LabServer): Promise<[number, string]> {
  const { status, out } = await runNetqInProcess(['config', 'ts', 'check'], { NETQ_ROOT: server.paths.root })
  return [status, out]
}

/** Runs `work` while the server's Redis is frozen. */
async function whileHung(server: LabServer, work: () => Promise<void>): Promise<void> {
  const { pid } = (await server.services.running('redis'))!
  process.kill(pid, 'SIGSTOP')
  try {
    await work()
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}

test('the endpoints track the roles through a failover, and reveal no secrets', async () => {
  await cluster.form()
  await cluster.netq(undefined, 'config', 'add', 'server', ...cluster.addresses)
  await cluster.netq(undefined, 'config', 'restart', 'agent')
  const [first, second, third] = cluster.servers as [LabServer, LabServer, LabServer]
  const paths = ['/', '/primary', '/master', '/replica', '/health', '/readiness', '/liveness']
  const asMaster = '200 200 200 503 200 200 200'
  const asReplica = '503 503 503 200 200 200 200'
  await until('ts01 is the master', async () => (await statuses(first, ...paths)) === asMaster)
  for (const server of [second, third]) {
    await until(`${server.name} is a replica`, async () => {
      return (await statuses(server, ...paths)) === asReplica
    })
  }
  for (const method of ['HEAD', 'OPTIONS']) {
    for (const [server, path, status] of [
      [first, '/primary', 200],
      [second, '/primary', 503],
      [second, '/replica', 200],
    ] as const) {
      await until(`${method} ${path} is answered`, async () => {
        const response = await request(server, path, method)
        expect([response.status, response.body_]).toEqual([status, ''])
        return true
      })
    }
  }
  let before = await health(second, '/replica?lag=60')
  await until('the roles have their times', async () => {
    before = await health(second, '/replica?lag=60')
    return before.since !== null && before.state === 'ok'
  })
  expect(before).toMatchObject({ status: 200, state: 'ok', role: 'replica', master: first.address })
  expect(before.reason).toContain(`this server is a replica of ${first.address}; replication lag is at most`)
  expect(Math.abs(before.since! - Date.now() / 1000)).toBeLessThan(60)
  await until('the agent is counted', async () => (await metrics(third))('agents', 'status="fresh"') === 1)
  await until('its batches are counted', async () => {
    const of = await metrics(third)
    return of('batches_applied_total')! > 0 && of('log_entries')! > 0
  })
  await until('the replica has confirmed something', async () => {
    const of = await metrics(first)
    return of('replica_offset_bytes', `replica="${third.address}"`)! > 0
  })
  await until('the master reports a healthy cluster', async () => {
    const of = await metrics(first)
    expect(of('server_role', `server="${first.address}",role="master"`)).toBe(1)
    expect([of('quorum_ok'), of('sentinel_replicas'), of('sentinel_others')]).toEqual([1, 2, 2])
    expect(of('memory_max_bytes')).toBeGreaterThan(of('memory_used_bytes')!)
    return true
  })
  await until('a replica reports a healthy cluster', async () => {
    const inOrder = `in order: ${first.address} is the master and accepts writes\n`
    expect(await check(second)).toEqual([0, inOrder])
    return true
  })

  await first.kill()
  expect((await check(first))[0]).toBe(2)
  const survivors = [second, third]
  let newMaster: LabServer | undefined
  await until('another answers 200 to /primary', async () => {
    const answers = await Promise.all(
      survivors.map(async (survivor) => (await request(survivor, '/primary')).status),
    )
    expect(answers.filter((status) => status === 200).length).toBeLessThanOrEqual(1)
    newMaster = survivors[answers.indexOf(200)]
    return newMaster !== undefined
  })
  const other = survivors.find((survivor) => survivor !== newMaster)!
  await until('the other is its replica', async () => {
    const { status, master } = await health(other, '/replica')
    return status === 200 && master === newMaster!.address
  })
  // The new master accepts writes up to a second before its Sentinel completes the failover and its epoch
  // rises.
  await until('its epoch is newer', async () => (await health(newMaster!, '/primary')).epoch! > before.epoch!)
  for (const server of survivors) {
    await until('the loss is known', async () => {
      const now = await metrics(server)
      expect(now('server_ok', `server="${first.address}"`)).toBe(0)
      expect(now('server_role', `server="${newMaster!.address}",role="master"`)).toBe(1)
      return true
    })
  }
  // A server that missed more than three heartbeats does not know the gap.
  await until('the gap is known', async () => {
    const all = await Promise.all(
      survivors.map(async (survivor) => (await metrics(survivor))('last_write_gap_seconds')),
    )
    const gaps = all.filter((gap) => gap !== undefined)
    return gaps.length > 0 && gaps.every((gap) => gap > 0 && gap < 20)
  })
  await expect(request(first, '/primary')).rejects.toThrow()
  await until('the loss is a degradation', async () => {
    const [status, line] = await check(other)
    return (
      status === 1 && line.startsWith(`degraded: ${newMaster!.address} is the master and accepts writes; `)
    )
  })
  await whileHung(other, async () => {
    const silent = new RegExp(
      `${newMaster!.address} +master .* ${other.address} \\(unresponsive for \\d+s\\) +no writes`,
    )
    await until('the hung replica does not count for its master', async () => {
      const { out } = await cluster.netq(newMaster!.name, 'config', 'ts', 'show', 'server')
      if (!silent.test(out)) throw new Error(out)
      return true
    })
    for (const server of survivors) {
      await until(`the write outage is reported by ${server.name}`, async () => {
        const [status, line] = await check(server)
        return status === 2 && /^no writes: .* no replica is connected; /.test(line)
      })
    }
  })
  await until('writes are accepted again', async () => (await check(other))[0] === 1)

  const onNode = async (status: string) => {
    const { out } = await cluster.netq(undefined, 'config', 'show', 'server')
    if (!new RegExp(`^${first.address} .*${status} +\\d+s ago$`, 'm').test(out)) throw new Error(out)
    return true
  }
  await until('the node sees the loss', () => onNode('refused the connection .*'))
  await first.start()
  await until('the old master is a replica', async () => (await statuses(first, ...paths)) === asReplica)
  expect((await metrics(first))('last_write_gap_seconds')).toBeUndefined()
  await until('the node sees that it is back', () =>
    onNode(`not the master; it replicates from ${newMaster!.address}`),
  )
  const secrets = cluster.servers.flatMap(listSecrets)
  expect(responses.length).toBeGreaterThan(50)
  expect(secrets.filter((secret) => responses.some((text) => text.includes(secret)))).toEqual([])
})

test('a standalone server is the master, and its endpoints report a hung Redis promptly', async () => {
  const server = cluster.getServer('ts01')
  await server.start()
  await until('it accepts writes', async () => (await request(server, '/primary')).status === 200)
  expect(await health(server, '/')).toMatchObject({ role: 'master', master: server.address, state: 'ok' })
  await until('the store is read', async () => (await metrics(server))('store_readable') === 1)
  await until('the server is healthy', async () => (await check(server))[0] === 0)
  await whileHung(server, async () => {
    // No response waits for Redis to resume. store-stats.test.ts tests the timeout.
    const unanswered: unknown[] = []
    await until('the hang is detected', async () => {
      const pending = Promise.all([request(server, '/primary'), request(server, '/metrics')])
      pending.catch((error: unknown) => unanswered.push(error))
      return (await pending)[0].status === 503
    })
    expect(unanswered).toEqual([])
    const { status, reason } = await health(server, '/health')
    expect([status, reason]).toEqual([503, expect.stringMatching(/^redis is running, but /)])
    expect(await statuses(server, '/readiness', '/liveness')).toBe('503 200')
    const of = await metrics(server)
    expect([of('redis_up'), of('store_readable'), of('epoch')]).toEqual([0, 0, undefined])
    expect((await check(server))[0]).toBe(2)
  })
  await until('it accepts writes again', async () => (await request(server, '/primary')).status === 200)
  await until('the store is read again', async () => (await metrics(server))('store_readable') === 1)
  await server.services.kill('redis')
  await until('a Redis that was restarted is read', async () => {
    return (await request(server, '/primary')).status === 200 && (await metrics(server))('log_entries') === 0
  })
})

test('a port in use causes a warning, and the demo detects it before starting', async () => {
  const server = cluster.getServer('ts01')
  const other = createServer().listen(HEALTH_PORT, server.address)
  try {
    await until('the port is taken', () => other.listening)
    expect((await findPortsInUse([server.address]))[0]).toMatch(`${server.address}:${HEALTH_PORT} is in use`)
    await server.start()
    await until('the server works', async () => {
      return (await server.services.running('redis')) !== undefined
    })
    const log = readFileSync(server.paths.logs['cts-auth'], 'utf8')
    expect(log).toMatch(/WARNING: cannot open the health and metrics port .*: .*9003/)
  } finally {
    other.close()
  }
})
