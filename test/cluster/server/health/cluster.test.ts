import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { LabCluster } from '../../../../lab/cluster/cluster.ts'
import { findPortsInUse } from '../../../../lab/cluster/preflight.ts'
import { spawnCommand } from '../../../../lab/cluster/run-cli.ts'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { deriveSecrets } from '../../../../src/config/secrets.ts'
import { HEALTH_PORT } from '../../../../src/model/protocol/local-api.ts'
import type { HealthResponse } from '../../../../src/server/health/probes.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { type Parsed, parseExposition } from '../../../support/server/health/exposition-parser.ts'
import { until } from '../../../support/until.ts'

const program = join(import.meta.dirname, '../../../../dist/netq.cjs')
/** Far beyond the second that an answer may take, on a machine that is busy with other tests. */
const SLOW_MS = 30_000
let folder: string
let cluster: LabCluster
/** All that any server answered in the test. */
let said: string[]

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'h-'))
  cluster = new LabCluster(folder, freshAddresses(), program)
  said = []
})
afterEach(async () => {
  await cluster.stop()
  rmSync(folder, { recursive: true, force: true })
})

async function ask(server: LabServer, path: string, method = 'GET'): Promise<Response & { body_: string }> {
  const url = `http://${server.address}:${HEALTH_PORT}${path}`
  const response = await fetch(url, { method, signal: AbortSignal.timeout(SLOW_MS) })
  const text = await response.text()
  said.push(JSON.stringify([...response.headers]), text)
  return Object.assign(response, { body_: text })
}

async function health(server: LabServer, path: string): Promise<HealthResponse & { status: number }> {
  const { status, body_ } = await ask(server, path)
  return { status, ...(JSON.parse(body_) as HealthResponse) }
}

async function metrics(server: LabServer): Promise<(name: string, labels?: string) => number | undefined> {
  const parsed: Map<string, Parsed> = parseExposition((await ask(server, '/metrics')).body_)
  return (name, labels = '') => parsed.get(`netq_${name}`)?.samples.get(labels)
}

/** "200 503 ..." of these endpoints. */
async function statuses(server: LabServer, ...paths: string[]): Promise<string> {
  return (await Promise.all(paths.map(async (path) => (await ask(server, path)).status))).join(' ')
}

function secretsOf({ paths }: LabServer): string[] {
  const { key } = JSON.parse(readFileSync(paths.secrets, 'utf8')) as { key: string }
  const { prefix, ...rest } = deriveSecrets(key)
  return [...Object.values(rest), prefix.split(':')[1]!]
}

/** Exit status and output of `netq config ts check` on a server. */
async function check(server: LabServer): Promise<[number | null, string]> {
  const env = { ...process.env, NETQ_ROOT: server.paths.root }
  const { status, out } = await spawnCommand([process.execPath, program, 'config', 'ts', 'check'], env).done
  return [status, out]
}

/** Does something while the Redis of a server stands still. */
async function whileHung(server: LabServer, work: () => Promise<void>): Promise<void> {
  const { pid } = (await server.services.running('redis'))!
  process.kill(pid, 'SIGSTOP')
  try {
    await work()
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}

async function formed(): Promise<void> {
  await cluster.start()
  await cluster.enableHa()
  await until('all are ok', () => cluster.allOk(cluster.getServer('ts01')))
}

test('the endpoints follow the roles through the loss of the master, and tell no secret', async () => {
  await formed()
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
        const answer = await ask(server, path, method)
        expect([answer.status, answer.body_]).toEqual([status, ''])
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
  expect(before.reason).toContain(`this server is a replica of ${first.address}; this server's copy may be`)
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
  await until('the master says that all is in order', async () => {
    const of = await metrics(first)
    expect(of('server_role', `server="${first.address}",role="master"`)).toBe(1)
    expect([of('quorum_ok'), of('sentinel_replicas'), of('sentinel_others')]).toEqual([1, 2, 2])
    expect(of('memory_max_bytes')).toBeGreaterThan(of('memory_used_bytes')!)
    return true
  })
  await until('a replica says so, too', async () => {
    const inOrder = `in order: ${first.address} is the master and takes writes\n`
    expect(await check(second)).toEqual([0, inOrder])
    return true
  })

  await first.kill()
  expect((await check(first))[0]).toBe(2)
  const survivors = [second, third]
  let heir: LabServer | undefined
  await until('another answers 200 to /primary', async () => {
    const answers = await Promise.all(survivors.map(async (one) => (await ask(one, '/primary')).status))
    expect(answers.filter((status) => status === 200).length).toBeLessThanOrEqual(1)
    heir = survivors[answers.indexOf(200)]
    return heir !== undefined
  })
  const other = survivors.find((one) => one !== heir)!
  await until('the other is its replica', async () => {
    const { status, master } = await health(other, '/replica')
    return status === 200 && master === heir!.address
  })
  // It takes writes up to a second before its Sentinel has finished the failover, and with it the epoch.
  await until('its epoch is newer', async () => (await health(heir!, '/primary')).epoch! > before.epoch!)
  for (const server of survivors) {
    await until('the loss is known', async () => {
      const now = await metrics(server)
      expect(now('server_ok', `server="${first.address}"`)).toBe(0)
      expect(now('server_role', `server="${heir!.address}",role="master"`)).toBe(1)
      return true
    })
  }
  // A server that has missed more than three marks knows of no gap.
  await until('the gap is known', async () => {
    const all = await Promise.all(
      survivors.map(async (one) => (await metrics(one))('last_write_gap_seconds')),
    )
    const gaps = all.filter((gap) => gap !== undefined)
    return gaps.length > 0 && gaps.every((gap) => gap > 0 && gap < 20)
  })
  await expect(ask(first, '/primary')).rejects.toThrow()
  await until('the loss is a degradation', async () => {
    const [status, line] = await check(other)
    return status === 1 && line.startsWith(`degraded: ${heir!.address} is the master and takes writes; `)
  })
  await whileHung(other, async () => {
    const silent = new RegExp(
      `${heir!.address} +master .* ${other.address} \\(not heard for \\d+s\\) +no writes`,
    )
    await until('the hung replica does not count for its master', async () => {
      const { out } = await cluster.netq(heir!.name, 'config', 'ts', 'show', 'server')
      if (!silent.test(out)) throw new Error(out)
      return true
    })
    for (const server of survivors) {
      await until(`no writes are taken, by ${server.name}`, async () => {
        const [status, line] = await check(server)
        return status === 2 && /^no writes: .* no replica is connected; /.test(line)
      })
    }
  })
  await until('writes are taken again', async () => (await check(other))[0] === 1)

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
    onNode(`not the master; its Sentinel names ${heir!.address}`),
  )
  const secrets = cluster.servers.flatMap(secretsOf)
  expect(said.length).toBeGreaterThan(50)
  expect(secrets.filter((secret) => said.some((text) => text.includes(secret)))).toEqual([])
})

test('a single server is the master; while its Redis hangs every answer comes in time and says so', async () => {
  const server = cluster.getServer('ts01')
  await server.start()
  await until('it takes writes', async () => (await ask(server, '/primary')).status === 200)
  expect(await health(server, '/')).toMatchObject({ role: 'master', master: server.address, state: 'ok' })
  await until('the store is read', async () => (await metrics(server))('store_readable') === 1)
  await until('it is in order', async () => (await check(server))[0] === 0)
  await whileHung(server, async () => {
    // No answer waits for Redis to go on; store-stats.test.ts has how soon it is given up.
    const unanswered: unknown[] = []
    await until('it is seen', async () => {
      const asked = Promise.all([ask(server, '/primary'), ask(server, '/metrics')])
      asked.catch((error: unknown) => unanswered.push(error))
      return (await asked)[0].status === 503
    })
    expect(unanswered).toEqual([])
    const { status, reason } = await health(server, '/health')
    expect([status, reason]).toEqual([503, expect.stringMatching(/^redis runs, but /)])
    expect(await statuses(server, '/readiness', '/liveness')).toBe('503 200')
    const of = await metrics(server)
    expect([of('redis_up'), of('store_readable'), of('epoch')]).toEqual([0, 0, undefined])
    expect((await check(server))[0]).toBe(2)
  })
  await until('it takes writes again', async () => (await ask(server, '/primary')).status === 200)
  await until('the store is read again', async () => (await metrics(server))('store_readable') === 1)
  await server.services.kill('redis')
  await until('a Redis that was restarted is read', async () => {
    return (await ask(server, '/primary')).status === 200 && (await metrics(server))('log_entries') === 0
  })
})

test('a port that is taken is a warning, and named before the demo starts', async () => {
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
    expect(log).toMatch(/WARNING: health is not served over HTTP, and all else is: .*9003/)
  } finally {
    other.close()
  }
})
