/** Runs the real netqd of a node, with a short idle time, against fake telemetry servers. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import { createServer, type Server } from 'node:https'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { findNetworkBlocker } from '../../../../../lab/cluster/netns.ts'
import { replaceFile } from '../../../../../src/base/platform/files.ts'
import { readBodyText } from '../../../../../src/base/platform/net/body.ts'
import { type InstallPaths, resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { postToDaemon } from '../../../../../src/cli/core/http-client.ts'
import { loadOrCreateTlsIdentity } from '../../../../../src/cluster/pki/identity.ts'
import { callDaemon } from '../../../../../src/http/client/rpc-client.ts'
import { QUERY_HTTPS_PORT } from '../../../../../src/protocol/cluster/local-api.ts'
import { skip } from '../../../../setup/skip.ts'
import { freshAddresses } from '../../../../support/addresses.ts'
import { NotifySocket } from '../../../../support/notify-socket.ts'
import { RunningProgram } from '../../../../support/running-program.ts'
import { until } from '../../../../support/until.ts'

const IDLE_MS = 50

let paths: InstallPaths
let netqd: RunningProgram
let upstream: Server | undefined
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'idle-')))
})
afterEach(async () => {
  await netqd?.stop()
  upstream?.close().closeAllConnections()
  rmSync(paths.root, { recursive: true, force: true })
})

function start(env: Record<string, string> = {}, before: string[] = []): void {
  const base = { NETQ_ROOT: paths.root, NETQ_IDLE_SECONDS: String(IDLE_MS / 1000) }
  netqd = new RunningProgram('netqd', { ...base, ...env }, before)
}

const isIdle = () => readlinkSync(`/proc/${netqd.child.pid}/exe`).includes('perl')
const waitUntilIdle = () => until('netqd is idle', isIdle)
const waitForLog = (text: string) => until(`netqd logs "${text}"`, () => netqd.log.includes(text))
const countResumes = () => netqd.log.split('INFO: resumed').length - 1
const callAlive = () => callDaemon(paths.netqdSocket, '/v1/alive', {}, 60_000)

/** Configures three servers, of which only the second is up. */
async function startUpstream(listener: RequestListener): Promise<void> {
  const [down, up, third] = freshAddresses()
  const { key, certificate } = loadOrCreateTlsIdentity(resolvePaths(join(paths.root, 'server')))
  upstream = createServer({ key, cert: certificate }, listener).listen({ host: up, port: QUERY_HTTPS_PORT })
  await once(upstream, 'listening')
  replaceFile(paths.netqConfig, `netq-agent:\n  servers: [${down}, ${up}, ${third}]\n`)
}

const query = () => postToDaemon(paths.netqdSocket, '/v1/show', { question: 'agents', args: {} }, 60_000)

test('resumes for a query, stays until its response ends, and remembers the server that answered', async () => {
  const endings: (() => void)[] = []
  await startUpstream((_, response) => {
    response.write('first ')
    endings.push(() => response.end('last'))
  })
  start()
  await waitUntilIdle()
  expect(existsSync(paths.netqdIdleMarker)).toBe(true)
  const slow = await query()
  expect(existsSync(paths.netqdIdleMarker)).toBe(false)
  expect(slow.warning).toContain('netqd is not running on that server')
  await delay(6 * IDLE_MS)
  expect(isIdle()).toBe(false)
  endings.pop()!()
  expect(await readBodyText(slow.body, 100)).toBe('first last')

  await waitUntilIdle()
  const next = await query()
  endings.pop()!()
  expect([await readBodyText(next.body, 100), next.warning]).toEqual(['first last', undefined])
  expect(netqd.log.match(/started, version/g)).toHaveLength(1)

  await netqd.stop()
  expect([netqd.child.exitCode, existsSync(paths.netqdSocket)]).toEqual([0, false])
})

test('loses no request that arrives as it becomes idle, and no descriptor', async () => {
  start()
  await waitUntilIdle()
  const listDescriptors = () => readdirSync(`/proc/${netqd.child.pid}/fd`).filter((fd) => fd !== '3')
  const before = listDescriptors()
  // The log line immediately precedes the exec.
  const requests: Promise<unknown>[] = [callAlive()]
  netqd.child.stderr!.on('data', (text: string) => {
    if (text.includes('releasing memory') && requests.length === 1)
      requests.push(...Array.from({ length: 10 }, callAlive))
  })
  await until('all requests were sent', () => requests.length > 1)
  expect(await Promise.all(requests)).toEqual(Array(11).fill({}))
  await waitUntilIdle()
  await expect.poll(listDescriptors).toEqual(before)
})

test('feeds the watchdog of systemd and of a container while idle, and stops cleanly', async () => {
  const systemd = await NotifySocket.at(join(paths.root, 'notify'))
  const heartbeat = join(paths.root, 'heartbeat')
  replaceFile(heartbeat, '')
  try {
    // netqd itself reports only to the file if it has both.
    start({ NOTIFY_SOCKET: systemd.path, NETQ_HEARTBEAT_FILE: heartbeat })
    await until('the heartbeat changes', () => readFileSync(heartbeat, 'utf8').startsWith('idle'))
    expect(systemd.count('WATCHDOG=1')).toBeGreaterThan(0)
    expect(systemd.lines).toContain('STATUS=Idle; resumes with the next request')
    expect([await netqd.stop(), readdirSync(dirname(paths.netqdSocket))]).toEqual([0, []])
  } finally {
    systemd.close()
  }
})

test('resumes without a query when the node becomes a server, and stays', async () => {
  start()
  await waitUntilIdle()
  replaceFile(paths.serviceSecrets, '{}')
  await waitForLog('resumed')
  await callAlive()
  await delay(6 * IDLE_MS)
  expect([isIdle(), countResumes()]).toEqual([false, 1])
})

test('stays in memory with NETQ_IDLE_SECONDS=0', async () => {
  start({ NETQ_IDLE_SECONDS: '0' })
  await waitForLog('started')
  await callAlive()
  await delay(6 * IDLE_MS)
  expect(netqd.log).not.toContain('releasing memory')
})

test('keeps serving if Perl cannot be run', async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) return skip(blocker)
  const hidePerl = 'mount --bind /dev/null /usr/bin/perl && exec "$@"'
  start({}, ['unshare', '--mount', 'sh', '-c', hidePerl, 'sh'])
  await waitForLog('WARNING: staying in memory: cannot run /usr/bin/perl: permission denied')
  expect(await callAlive()).toEqual({})
})

test('does not start with an invalid idle time', async () => {
  start({ NETQ_IDLE_SECONDS: '2m' })
  expect(await once(netqd.child, 'close')).toEqual([1, null])
  expect(netqd.log).toContain('NETQ_IDLE_SECONDS must be a number of seconds, or 0 to stay in memory: 2m')
})
