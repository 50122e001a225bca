import { execFile } from 'node:child_process'
import { closeSync, existsSync, fstatSync, readFileSync, readSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../base/config/secrets.ts'
import { decodeUserText } from '../../base/config/text-decoding.ts'
import { isInContainer } from '../../base/platform/daemon/container.ts'
import { createSupervisor } from '../../base/platform/daemon/supervisor.ts'
import { listDirectory, openUntrustedFile } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { filterServices } from '../../base/platform/service-catalog.ts'
import { findEngineProgram } from '../../base/platform/store-engine.ts'
import { VERSION } from '../../base/version.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { showBackupsRoute } from '../../protocol/cluster/backup-routes.ts'
import {
  clusterViewRoute,
  failoverHistoryRoute,
  showServerConfigRoute,
  showServersRoute,
} from '../../protocol/cluster/routes.ts'
import type { Route } from '../../protocol/core/route.ts'
import { historyStatsRoute } from '../../protocol/history/routes.ts'
import { connectAsAdmin } from '../../store/client/admin-connection.ts'
import { SENTINEL_MASTER_NAME } from '../../store/client/constants.ts'
import { connectAsReader } from '../../store/client/local-connection.ts'

/** Only the tail of each log is included: days on a quiet server, hours on a busy one. */
const MAX_LOG_BYTES = 2 << 20
const REQUEST_TIMEOUT_MS = 10_000

/** A file in the support archive. If it could not be collected, `text` has the error. */
export interface SupportFile {
  readonly path: string
  readonly text: string
}

export interface SupportContext {
  readonly paths: InstallPaths
  readonly address: string | undefined
  readonly secrets: ClusterSecrets | undefined
}

/** Collects the diagnostics of this server. A failure is recorded in the affected file and never rejects. */
export async function collectSupportFiles(context: SupportContext): Promise<SupportFile[]> {
  const { paths } = context
  const readConfig = (path: string) =>
    [paths.redisConfig, paths.sentinelConfig].includes(path)
      ? readTail(path)
      : decodeUserText(path, readFileSync(path))
  const captureFile = (directory: string, path: string, read: (path: string) => string) =>
    capture(`${directory}/${relativeToRoot(paths, path)}`, () => read(path))
  return Promise.all([
    ...listConfigFiles(paths).map((path) => captureFile('configuration', path, readConfig)),
    ...listLogFiles(paths).map((path) => captureFile('logs', path, readTail)),
    ...queryDaemons(context),
    capture('services.txt', () => describeServices(paths)),
    capture('versions.txt', describeVersions),
    // Separate commands, because one that hangs in a file server prints nothing.
    capture('files.txt', () =>
      joinOutputs([
        run('ls', '-lRH', paths.redisData, paths.archive),
        run('ls', '-lRH', paths.backup, paths.olderBackups),
      ]),
    ),
    capture('disk.txt', () =>
      joinOutputs([run('df', '-h'), run('df', '-h', paths.redisData), run('df', '-h', '-i', paths.root)]),
    ),
    capture('memory.txt', () => readFileSync('/proc/meminfo', 'utf8')),
    capture('load.txt', () => run('uptime')),
    capture('addresses.txt', () => run('ip', 'address')),
    capture('routes.txt', () => run('ip', 'route')),
    capture('routes-ipv6.txt', () => run('ip', '-6', 'route')),
    capture('sockets.txt', () => run('ss', '-tlnp')),
    capture('units.txt', () =>
      isInContainer(paths)
        ? run('netq-service', 'status')
        : run('systemctl', 'status', '--no-pager', '--lines=20', 'netq*', 'cts*'),
    ),
  ])
}

function queryDaemons(context: SupportContext): Promise<SupportFile>[] {
  const { paths, secrets } = context
  const call = (socket: string, route: Route, body: object = {}) =>
    callRoute<unknown>(socket, route, body, REQUEST_TIMEOUT_MS).then(toJson)
  const cts = (route: Route, body?: object) => call(paths.ctsAuthSocket, route, body)
  const redis = (...argv: string[]) =>
    callRedis(connectAsReader({ paths, commandMs: REQUEST_TIMEOUT_MS }, secrets?.reader ?? ''), argv)
  const sentinel = (...argv: string[]) =>
    callRedis(connectAsAdmin(paths, 'sentinel', { commandMs: REQUEST_TIMEOUT_MS }), argv)
  return [
    capture('cluster/servers.json', () => cts(showServersRoute, { json: true })),
    capture('cluster/config.json', () => cts(showServerConfigRoute, { json: true })),
    capture('cluster/history.json', () => cts(failoverHistoryRoute, { json: true })),
    capture('cluster/view.json', () => cts(clusterViewRoute)),
    capture('cluster/backups.json', () => cts(showBackupsRoute, { json: true })),
    capture('past.json', () => call(paths.historySocket, historyStatsRoute)),
    capture('redis/info.txt', () => redis('INFO', 'everything')),
    capture('redis/role.txt', () => redis('ROLE')),
    capture('sentinel/info.txt', () => sentinel('INFO')),
    ...['MASTER', 'REPLICAS', 'SENTINELS', 'CKQUORUM'].map((subcommand) =>
      capture(`sentinel/${subcommand.toLowerCase()}.txt`, () =>
        sentinel('SENTINEL', subcommand, SENTINEL_MASTER_NAME),
      ),
    ),
  ]
}

async function callRedis(connecting: Promise<Redis>, [command = '', ...args]: string[]): Promise<string> {
  const redis = await connecting
  try {
    const reply = await redis.call(command, ...args)
    return typeof reply === 'string' ? reply : toJson(reply)
  } finally {
    redis.disconnect()
  }
}

async function capture(path: string, text: () => string | Promise<string>): Promise<SupportFile> {
  try {
    return { path, text: await text() }
  } catch (error) {
    return { path, text: `Could not be collected: ${errorMessage(error)}\n` }
  }
}

/** Lists the configuration files, except those that hold only secrets (the cluster key and the identity). */
function listConfigFiles(paths: InstallPaths): string[] {
  const dropIns = [paths.netqConfigDir, paths.checks].flatMap((directory) =>
    listDirectory(directory).map((name) => join(directory, name)),
  )
  return [
    paths.netqConfig,
    ...dropIns,
    // Most servers have none.
    ...[paths.serverDefaults].filter(existsSync),
    paths.clusterState,
    paths.redisConfig,
    paths.sentinelConfig,
    paths.influxConfig,
  ]
}

function listLogFiles(paths: InstallPaths): string[] {
  const directories = [paths.ctsLogs, dirname(paths.logs.netqd)]
  // Include the previous log too, in case it was just rotated.
  const logName = /^(cts|netq)[\w-]*\.log(\.1)?$/
  return directories.flatMap((directory) =>
    listDirectory(directory)
      .filter((name) => logName.test(name))
      .map((name) => join(directory, name)),
  )
}

/** Reads the end of a file without letting the service user, who owns its directory, redirect the read. */
function readTail(path: string): string {
  const file = openUntrustedFile(path)
  try {
    const { size } = fstatSync(file)
    const from = Math.max(0, size - MAX_LOG_BYTES)
    const bytes = Buffer.alloc(size - from)
    readSync(file, bytes, 0, bytes.length, from)
    const text = bytes.toString('utf8')
    return from === 0 ? text : `(first ${from} bytes omitted)\n${text.slice(text.indexOf('\n') + 1)}`
  } finally {
    closeSync(file)
  }
}

async function describeServices(paths: InstallPaths): Promise<string> {
  const services = createSupervisor(paths)
  const lines = filterServices(() => true).map(async (name) => {
    const running = await services.running(name).catch(() => undefined)
    return `${name.padEnd(18)}${running ? `running, pid ${running.pid}` : 'not running'}\n`
  })
  return (await Promise.all(lines)).join('')
}

async function describeVersions(): Promise<string> {
  const commands = [
    `${findEngineProgram('server')} --version`,
    'influxd version',
    'uname -a',
    'cat /etc/os-release',
  ]
  const outputs = commands.map((line) => {
    const [command = '', ...args] = line.split(' ')
    return run(command, ...args).catch((error: unknown) => `${line}: ${errorMessage(error)}\n`)
  })
  return `netq ${VERSION}\nnode ${process.version}\n${(await Promise.all(outputs)).join('')}`
}

/** Returns a command's output even if it fails. Rejects only if the command is not installed. */
function run(command: string, ...args: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    // Unlike `timeout`, a signal does not wait for the process, which a file server can keep from exiting.
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
    const child = execFile(command, args, { signal, maxBuffer: MAX_LOG_BYTES }, (error, out, err) => {
      child.unref()
      if ((error as NodeJS.ErrnoException | null)?.code === 'ENOENT')
        reject(new Error(`${command} is not installed`))
      else resolve(out + err + (signal.aborted ? `${[command, ...args].join(' ')} did not finish\n` : ''))
    })
  })
}

const joinOutputs = async (outputs: readonly Promise<string>[]) => (await Promise.all(outputs)).join('\n')

const toJson = (value: unknown) => `${JSON.stringify(value, null, 2)}\n`
const relativeToRoot = (paths: InstallPaths, path: string) =>
  path.startsWith(paths.root) ? path.slice(paths.root.length).replace(/^\//, '') : basename(path)
