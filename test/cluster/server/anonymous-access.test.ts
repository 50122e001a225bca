import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { Agent as HttpAgent, request as httpRequest } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { createHealthServer } from '../../../src/cluster/health/http.ts'
import { createPeerServer } from '../../../src/cluster/peers/server.ts'
import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { CONSOLE_PLAIN_PORT, CONSOLE_PORT, MANUAL_PATH } from '../../../src/protocol/console/console-api.ts'
import { REST_PATH_PREFIX } from '../../../src/protocol/query/routes.ts'
import { WATCH_STREAM_ROUTE } from '../../../src/query/rest/openapi.ts'
import { getRestRoutes } from '../../../src/query/rest/routes.ts'
import { queryHandlers } from '../../../src/query/service/registry.ts'
import { INFLUX_PROXY_PORT } from '../../../src/stats/influx/names-and-ports.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect } from '../../support/connection.ts'
import { until } from '../../support/until.ts'
import { listFastifyRoutes } from '../../unit/stability/routes.ts'

/*
 * Sends every route of every listener of a new cluster a request without credentials. The routes come from
 * the product, so a new one is covered without a change here, and fails a test unless it refuses.
 */

const root = join(import.meta.dirname, '../../..')
const REFUSALS = [401, 403, 404, 405]
const PLAIN_PORTS = [HEALTH_PORT, CONSOLE_PLAIN_PORT, INFLUX_PROXY_PORT]
const HTTP_PORTS = [...PLAIN_PORTS, PEER_PORT, QUERY_HTTPS_PORT, CONSOLE_PORT]
const STORE_PORTS = [REDIS_PORT, SENTINEL_PORT]

let cluster: TestCluster
let server: LabServer
let localAddress: string
const agents = {
  http: new HttpAgent({ keepAlive: true }),
  https: new HttpsAgent({ keepAlive: true, rejectUnauthorized: false }),
}

function listOpenPorts(): number[] {
  const sockets = execFileSync('ss', ['-Hltn', 'src', server.address], { encoding: 'utf8' })
  return [...sockets.matchAll(/\d:(\d+) /g)].map(([, port]) => Number(port))
}

beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  server = await cluster.master()
  localAddress = server.address.replace(/\d+$/, '99')
  const extras = (['netq-gui', 'netq-stats-pushd'] as const).map((name) => server.services.start(name))
  await Promise.all([...extras, server.ensureNetqd(), cluster.load(1, 200)])
  await cluster.drain()
  await until('all ports are open', () => HTTP_PORTS.every((port) => listOpenPorts().includes(port)))
})
afterAll(async () => {
  for (const agent of Object.values(agents)) agent.destroy()
  await cluster.end()
})

/** @param route `<method> <path>` */
async function send(port: number, route: string, body = '{}'): Promise<{ status: number; text: string }> {
  const [method = '', path] = route.split(' ')
  const isPlain = PLAIN_PORTS.includes(port)
  const hasBody = method === 'POST'
  // The console refuses other origins before it looks for a session.
  const headers = { 'sec-fetch-site': 'same-origin', ...(hasBody && { 'content-type': 'application/json' }) }
  const options = { host: server.address, port, method, path, headers, localAddress }
  return new Promise((resolve, reject) => {
    const call = isPlain
      ? httpRequest({ ...options, agent: agents.http })
      : httpsRequest({ ...options, agent: agents.https })
    call.on('response', async (response) =>
      resolve({ status: response.statusCode!, text: await text(response) }),
    )
    call.on('error', reject).end(hasBody ? body : undefined)
  })
}

/** Returns the routes that do not refuse. */
async function listServed(port: number, routes: readonly string[], body?: string): Promise<string[]> {
  const served: string[] = []
  for (const route of new Set(routes))
    if (!REFUSALS.includes((await send(port, route, body)).status)) served.push(route)
  return served.sort()
}

/** Lists the routes of a Fastify server. Its dependencies are not needed to register them. */
async function listRegisteredRoutes(create: (deps: never) => { close(): unknown }): Promise<string[]> {
  const facts = await listFastifyRoutes('', () => create({} as never) as never)
  return facts.map((fact) => fact.split(' ').slice(-2).join(' '))
}

/** The other listeners route in code, so this lists every path that their source spells out. */
function listPathsInSource(...directories: string[]): string[] {
  const source = directories.flatMap((directory) =>
    readdirSync(join(root, 'src', directory), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => readFileSync(join(root, 'src', directory, name), 'utf8')),
  )
  return [...new Set([...source.join().matchAll(/'(?:[A-Z]+ )?(\/[\w./-]+)'/g)].map(([, path]) => path!))]
}

const withMethods = (paths: readonly string[], methods = ['GET', 'POST', 'DELETE']) =>
  paths.flatMap((path) => methods.map((method) => `${method} ${path}`))

const listRestRoutes = () =>
  [...getRestRoutes().keys(), WATCH_STREAM_ROUTE, 'openapi.json'].map(
    (name) => `GET ${REST_PATH_PREFIX}${name}`,
  )

test('a server listens only on the ports that these tests cover', () => {
  expect(listOpenPorts().sort()).toEqual([...HTTP_PORTS, ...STORE_PORTS].sort())
})

test('9001 refuses every route', async () => {
  const routes = await listRegisteredRoutes((deps) => createPeerServer(deps, deps, deps))
  expect(routes).toContain('POST /v1/join')
  for (const route of routes) expect((await send(PEER_PORT, route)).status, route).toBe(403)
})

test('9002 refuses every query and route, except liveness and the static OpenAPI document', async () => {
  const paths = listPathsInSource('query', 'protocol', 'cluster/peers')
  expect(paths).toEqual(expect.arrayContaining(['/v1/show', '/v1/latency', '/metrics']))
  const body = JSON.stringify({ question: 'agents', args: {} })
  expect(await listServed(QUERY_HTTPS_PORT, [...withMethods(paths), ...listRestRoutes()], body)).toEqual([
    'GET /api/v1/openapi.json',
    'POST /v1/alive',
  ])
  for (const question of queryHandlers.keys()) {
    const { status } = await send(QUERY_HTTPS_PORT, 'POST /v1/show', JSON.stringify({ question, args: {} }))
    expect(status, question).toBe(401)
  }
})

test('9003 serves only health and metrics, with no telemetry in them', async () => {
  const routes = await listRegisteredRoutes(createHealthServer)
  const paths = ['/', '/health', '/liveness', '/master', '/metrics', '/primary', '/readiness', '/replica']
  expect(routes.sort()).toEqual(withMethods(paths, ['GET', 'HEAD', 'OPTIONS']).sort())
  const bodies = await Promise.all(paths.map(async (path) => (await send(HEALTH_PORT, `GET ${path}`)).text))
  expect(bodies.join()).toMatch(/^netq_agents\S* 1$/m)
  // The agent's hostname and interfaces.
  expect(bodies.join()).not.toMatch(/load1|swp\d/)
})

test('9443 refuses every route, and serves only the files of the login page outside /docs/', async () => {
  const paths = listPathsInSource('console', 'protocol/console').filter((path) => path !== MANUAL_PATH)
  expect(paths).toEqual(expect.arrayContaining(['/console/cluster', '/console/action']))
  const loginPage = readFileSync(join(root, 'dist/web/index.html'), 'utf8')
  for (const route of [...withMethods(paths), ...listRestRoutes()]) {
    const { status, text } = await send(CONSOLE_PORT, route)
    // A logout without a session does nothing.
    if (route === 'DELETE /console/session') expect(text).toBe('{}\n')
    else if (route === 'GET /console/login') expect(JSON.parse(text)).toEqual({ sso: false })
    else if (text !== loginPage) expect(REFUSALS, route).toContain(status)
  }
})

test('9443 serves the manual', async () => {
  const { status, text } = await send(CONSOLE_PORT, 'GET /docs/operations/login')
  expect([status, text]).toEqual([200, expect.stringContaining('netq manual')])
  expect(await listServed(CONSOLE_PORT, ['POST /docs/', 'GET /docs/../web/index.html'])).toEqual([])
})

test('9000 only redirects', async () => {
  for (const route of withMethods(['/', '/console/cluster', '/api/v1/agents']))
    expect(await send(CONSOLE_PLAIN_PORT, route), route).toEqual({ status: 308, text: '' })
})

test("Grafana's port refuses every route except ping", async () => {
  const paths = listPathsInSource('stats/influx')
  expect(paths).toContain('/query')
  const routes = withMethods(
    paths.map((path) => `${path}?q=SHOW+DATABASES`),
    ['GET', 'POST'],
  )
  const served = await listServed(INFLUX_PROXY_PORT, routes)
  expect(served.map((route) => route.split('?')[0])).toEqual(['GET /ping', 'POST /ping'])
})

/** An entry of the reply to COMMAND. A negative arity is a minimum. */
type CommandInfo = [name: string, arity: number, ...unknown[]]

/** Asks the server's own ACL which of its commands the anonymous user may run with this in every argument. */
async function listPermittedCommands(service: 'redis' | 'sentinel', argument: string): Promise<string[]> {
  const admin = await openAdminConnection(server, service)
  try {
    const commands = ((await admin.call('COMMAND')) as CommandInfo[]).flatMap((command) => {
      const subcommands = command[9] as CommandInfo[]
      return subcommands.length > 0 ? subcommands : [command]
    })
    expect(commands.length).toBeGreaterThan(40)
    const permitted: string[] = []
    for (const [name, arity] of commands) {
      const words = name.split('|')
      const args = Array<string>(Math.abs(arity) - words.length).fill(argument)
      if ((await admin.call('ACL', 'DRYRUN', 'default', ...words, ...args)) === 'OK') permitted.push(name)
    }
    return permitted.sort()
  } finally {
    admin.disconnect()
  }
}

/** Redis exempts these from ACLs. */
const HANDSHAKE_COMMANDS = ['auth', 'hello', 'quit', 'reset']

test('Redis permits only what an agent needs, and no key without the secret prefix', async () => {
  expect(await listPermittedCommands('redis', buildStoreKeys('nq:').hosts)).toEqual(
    [...HANDSHAKE_COMMANDS, 'client|setname', 'fcall', 'ping', 'role', 'time', 'wait'].sort(),
  )
})

test('Redis refuses every function except those of ingest', async () => {
  const admin = await openAdminConnection(server)
  const anonymous = await connect({ host: server.address, port: REDIS_PORT, localAddress })
  try {
    const names = JSON.stringify(await admin.call('FUNCTION', 'LIST')).match(/netq_\w+/g)!
    const replies = new Map<string, string>()
    for (const name of names) replies.set(name, await anonymous.call('FCALL', name, 0).then(String, String))
    expect(replies.get('netq_configure')).toContain('NOPERM')
    const served = names.filter((name) => !replies.get(name)!.includes('NOPERM only the servers'))
    expect(served.sort()).toEqual([
      'netq_beat',
      'netq_hello',
      'netq_poller_beat',
      'netq_poller_hello',
      'netq_poller_logins',
      'netq_poller_reach',
      'netq_push',
      'netq_sample',
      'netq_vouched',
    ])
    expect([...replies.values()].join()).not.toContain(readSecrets(server.paths)!.prefix)
  } finally {
    for (const redis of [admin, anonymous]) redis.disconnect()
  }
})

test('Sentinel permits only asking for the master', async () => {
  expect(await listPermittedCommands('sentinel', 'netq')).toEqual(
    ['auth', 'hello', 'ping', 'sentinel|get-master-addr-by-name'].sort(),
  )
})
