import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import type { FastifyInstance } from 'fastify'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { AuditRecorder } from '../../../src/access/audit/recorder.ts'
import { CallerResolver } from '../../../src/access/auth/caller-resolver.ts'
import { ClusterDaemon } from '../../../src/app/cts-auth.ts'
import { createSystemdNotifier } from '../../../src/base/platform/daemon/sd-notify.ts'
import { ShutdownHooks } from '../../../src/base/platform/daemon/shutdown-hooks.ts'
import { createChildProcessSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { readAccessTable } from '../../support/access-table.ts'
import { freshAddresses } from '../../support/addresses.ts'

/*
 * Sends every route of a running cts-auth through its authorization, as every kind of caller. The handlers
 * are replaced, so that nothing is changed, and so are the kernel's credentials of the caller.
 */

interface Caller {
  readonly usesAdminSocket?: true
  readonly isService?: true
  readonly isOperator?: true
  /** The role of the console session that accompanies the request. */
  readonly session?: 'reader' | 'operator' | 'administrator' | 'invalid'
}

/** In the order of the table's columns. */
const CALLERS: readonly Caller[] = [
  {},
  { isOperator: true },
  { usesAdminSocket: true },
  { isService: true },
  { isService: true, session: 'invalid' },
  { isService: true, session: 'reader' },
  { isService: true, session: 'operator' },
  { isService: true, session: 'administrator' },
  { session: 'administrator' },
]
const OTHER_UID = 54_321
const READERS = 54_322
/** cts-auth closes the connections of a process that opens more than 500 a second. */
const PROBE_PAUSE_MS = 2 * CALLERS.length

const [address] = freshAddresses()
const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'access-')))
const daemon = new ClusterDaemon({
  paths,
  configuredAddress: address,
  log: { debug() {}, info() {}, warning() {}, error() {} },
  systemd: createSystemdNotifier({}),
  shutdownHooks: new ShutdownHooks(),
  restart() {},
})
const servedPaths: string[] = []
let resolver: CallerResolver
let auditedActions: string[] = []

beforeAll(async () => {
  // The admin API is the first of the daemon's HTTP servers.
  const replaceHandlers = (message: unknown) => {
    unsubscribe('fastify.initialization', replaceHandlers)
    ;(message as { fastify: FastifyInstance }).fastify.addHook('onRoute', (route) => {
      servedPaths.push(route.url)
      route.handler = async () => 'reached'
    })
  }
  subscribe('fastify.initialization', replaceHandlers)
  const noteEvent = ({ source, action }) => {
    if (source === 'local' || source === 'console') auditedActions.push(action)
  }
  vi.spyOn(AuditRecorder.prototype, 'record').mockImplementation(noteEvent)
  vi.spyOn(AuditRecorder.prototype, 'begin').mockImplementation(async (event) => {
    noteEvent(event)
    return async () => {}
  })
  const identify = vi.spyOn(CallerResolver.prototype, 'identifyLocalActor')
  identify.mockReturnValue({ user: 'alice', source: 'local' })
  mkdirSync(dirname(paths.groups), { recursive: true })
  writeFileSync(paths.groups, `netq-reader:x:${READERS}:\n`)
  await daemon.start()
  await post(paths.ctsAdminSocket, '/v1/backup', '{}')
  resolver = identify.mock.contexts[0]
  resolver.deps.sessions.isGrantCurrent = async () => true
})
afterAll(async () => {
  await daemon.stop()
  vi.restoreAllMocks()
  for (const name of ['sentinel', 'redis'] as const) await createChildProcessSupervisor(paths).stop(name)
  rmSync(paths.root, { recursive: true, force: true })
})

async function post(socketPath: string, path: string, body: string, extraHeaders = {}) {
  const headers = { 'content-type': 'application/json', ...extraHeaders }
  const call = request({ socketPath, path, method: 'POST', headers, agent: false }).end(body)
  const [response] = await once(call, 'response')
  return { status: response.statusCode, body: await text(response) }
}

function createSession(role: NonNullable<Caller['session']>): string {
  if (role === 'invalid') return 'invalid'
  const grant = { role, subject: 's', revision: 'r' }
  return resolver.deps.sessions.createForSso('sso:alice', Date.now() + 60_000, grant)
}

/** Returns the cells of a row that follow the request: the result for each caller, and the audit name. */
async function probe(path: string, body: string): Promise<string[]> {
  await delay(PROBE_PAUSE_MS)
  const results: string[] = []
  const names = new Set<string>()
  for (const { usesAdminSocket, isService, isOperator, session } of CALLERS) {
    resolver.peerOf = () => ({ uid: isService ? resolver.serviceUid : OTHER_UID, pid: 1 })
    resolver.deps.groupsOf = () => [READERS]
    resolver.isLocalOperator = () => isOperator === true
    auditedActions = []
    const socket = usesAdminSocket ? paths.ctsAdminSocket : paths.ctsAuthSocket
    const headers = session ? { authorization: `Bearer ${createSession(session)}` } : {}
    const response = await post(socket, path, body, headers)
    const isAudited = auditedActions.length > 0
    if (response.body === 'reached' || response.status === 404) results.push(isAudited ? 'A' : 'y')
    else if ([401, 403].includes(response.status) && isAudited) results.push('-')
    else results.push(String(response.status))
    for (const action of auditedActions) names.add(action)
  }
  return [results.join(' '), [...names].join(', ') || '(none)']
}

const rows = readAccessTable('admin-api')

it.each(rows)('%s %s keeps its callers and its audit name', async (path, body, ...expected) => {
  expect(await probe(path, body)).toEqual(expected)
})

it('a claimed dry run escapes the audit log only where the table says so', async () => {
  const dryRun = '{"dryRun":true}'
  const hasDryRun = new Set(rows.filter(([, body]) => body === dryRun).map(([path]) => path))
  for (const [path, body, ...expected] of rows)
    if (body === '{}' && !hasDryRun.has(path)) expect(await probe(path, dryRun), path).toEqual(expected)
})

it("a user in none of netq's groups reaches only the cluster's health", async () => {
  resolver.peerOf = () => ({ uid: OTHER_UID, pid: 1 })
  resolver.deps.groupsOf = () => [OTHER_UID]
  resolver.isLocalOperator = () => false
  const allowed: string[] = []
  const variants = rows.filter(([, body]) => body !== '{}')
  for (const [path, body] of [...servedPaths.map((served) => [served, '{}']), ...variants]) {
    await delay(PROBE_PAUSE_MS)
    const { status } = await post(paths.ctsAuthSocket, path, body)
    if (status !== 403 && !allowed.includes(path)) allowed.push(path)
  }
  expect(allowed.sort()).toEqual(['/v1/check', '/v1/servers/show'])
})

it('every route of the table is served', () => {
  expect(rows.map(([path]) => path).filter((path) => !servedPaths.includes(path))).toEqual(['/v1/unknown'])
})

it('a route that the table lacks is for administrators, and audited', async () => {
  for (const path of servedPaths.filter((served) => !rows.some(([listed]) => listed === served)))
    expect((await probe(path, '{}'))[0], path).toBe('- - A - - - - A -')
})
