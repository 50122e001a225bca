import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import { readNetqConfig } from '../base/config/netq-yml.ts'
import { createSecretsKeyReader } from '../base/config/secrets-key.ts'
import { Daemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { WATCHDOG_FEED_INTERVAL_MS } from '../base/platform/daemon/sd-notify.ts'
import { Standby, type StandbyDaemonDeps } from '../base/platform/daemon/standby.ts'
import { ChangeSignal } from '../base/platform/daemon/trigger.ts'
import { loadPeerAccountReader, loadPeerCredentialsReader } from '../base/platform/native/ffi.ts'
import { toVrfDevice } from '../base/platform/native/vrf.ts'
import { listenOnPublicSocket } from '../base/platform/net/unix-listen.ts'
import { VERSION } from '../base/version.ts'
import { callRoute } from '../http/client/call-route.ts'
import { getClientId, limitConnectionsPerUser, logThrottledClients } from '../http/connection-limiter.ts'
import { PinnedServerCertificates } from '../http/pinned-certificates.ts'
import { type HttpReply, toProblemReply } from '../http/reply.ts'
import { ResponseMemoryBudget } from '../http/response-memory-budget.ts'
import { isUnexpectedError } from '../http/unexpected-error.ts'
import { reportTokenUseRoute } from '../protocol/access/service-routes.ts'
import { TokenUseAggregator } from '../protocol/access/token-use-aggregator.ts'
import type { QueryRequest } from '../protocol/cluster/local-api.ts'
import { createProblem } from '../protocol/messages/problem.ts'
import { aliveRoute } from '../protocol/query/routes.ts'
import { ReadAuthorizer } from '../query/access/read-authorizer.ts'
import { MetricsEndpoint } from '../query/metrics/endpoint.ts'
import { readNodeCredentials } from '../query/relay/node-credentials.ts'
import { QueryRelay, readUpstreamServers } from '../query/relay/relay.ts'
import { createRestListener } from '../query/rest/handler.ts'
import { QueryWatchManager } from '../query/rest/watch.ts'
import { AuditAccessPolicy } from '../query/service/audit-access.ts'
import { QueryDispatcher } from '../query/service/dispatcher.ts'
import { createQueryHttpsServer, routeByPath } from '../query/service/https-server.ts'
import { QueryLatencyRecorder } from '../query/service/latency-recorder.ts'
import { admitLocalReaders } from '../query/service/local-readers.ts'
import { createQueryRpcListener, type QueryListenerDeps } from '../query/service/rpc-handler.ts'
import { QueryScheduler } from '../query/service/scheduler.ts'
import { TokenAuthenticator, type TokenAuthenticatorDeps } from '../query/service/token-authenticator.ts'
import { SiteFanOut } from '../query/sites/fan-out.ts'
import { siteSetting } from '../settings/sites/schema.ts'
import { INDEX_BATCH_MS } from '../store/read/key-index.ts'
import { decryptRecord } from '../store/secrets/records.ts'
import { readNamedRecords } from '../store/settings/read.ts'
import type { QueryQueueClass } from '../tables/core/table.ts'
import { startStoreWatcher } from './store-watcher.ts'

/** The uses of tokens that arrive within this time of a report go into the next. */
const TOKEN_USE_BATCH_MS = 1000
/** The precision of a token's last use. Each report costs a write on the master. */
const TOKEN_USE_INTERVAL_MS = 60_000

/** Per local user. A script may start hundreds of `netq` processes. */
const MAX_USER_REQUESTS_PER_SECOND = 500

/**
 * netqd: serves queries from the local store on a telemetry server. On a node it relays them, and goes on
 * standby when idle.
 */
export class QueryDaemon extends Daemon<StandbyDaemonDeps> {
  private readonly dispatcher: QueryDispatcher
  private readonly scheduler = new QueryScheduler()
  private readonly sites: SiteFanOut
  private relay: QueryRelay | undefined
  /** The server that answered last before the standby. */
  private lastServer: string | undefined

  constructor(deps: StandbyDaemonDeps) {
    super(deps)
    this.dispatcher = new QueryDispatcher(deps.paths, deps.address, deps.log)
    const readKey = createSecretsKeyReader(deps.paths)
    this.sites = new SiteFanOut({
      readSites: async () => {
        const sites = await this.dispatcher.readStore((store) => readNamedRecords(store, siteSetting))
        return sites.map((site) => decryptRecord(readKey, siteSetting.key, site))
      },
      show: (request, queryClass) => this.dispatcher.show(request, queryClass),
      scheduler: this.scheduler,
      log: deps.log,
    })
  }

  async start(): Promise<void> {
    const { paths, address, bindAddress, log, systemd, shutdownHooks } = this.deps
    const standby = new Standby({
      ...this.deps,
      socketPath: paths.netqdSocket,
      idleMarker: paths.netqdIdleMarker,
      residentFile: paths.serviceSecrets,
    })
    this.lastServer = standby.savedState
    shutdownHooks.add('Redis connection', () => this.dispatcher.close())
    shutdownHooks.add('connections to sites', () => this.sites.close())
    const accountOf = await loadPeerAccountReader()
    const auditAccess = new AuditAccessPolicy(paths, accountOf)
    const shared = {
      requireQueryAccess: auditAccess.requireAccess.bind(auditAccess),
      show: (request: QueryRequest, queryClass: QueryQueueClass) => this.show(request, queryClass),
      log,
      latency: new QueryLatencyRecorder(),
      scheduler: this.scheduler,
      responseBudget: new ResponseMemoryBudget(),
    }
    const tokenUse = new TokenUseAggregator(TOKEN_USE_INTERVAL_MS, (uses) =>
      callRoute(paths.ctsAuthSocket, reportTokenUseRoute, { uses }),
    )
    // cts-auth may have stopped first.
    shutdownHooks.add('token use', () => tokenUse.flush().catch(() => {}))
    const tokenUsed = new ChangeSignal()
    startLoop(this.deps, 'token use report', () => tokenUse.poll(), {
      triggers: [tokenUsed],
      minPauseMs: TOKEN_USE_BATCH_MS,
    })
    const tokenDeps: TokenAuthenticatorDeps = {
      log,
      token: (text) => this.dispatcher.token(text),
      recordTokenUse(use) {
        tokenUse.record(use)
        tokenUsed.notify()
      },
    }
    const access = new ReadAuthorizer(this.dispatcher.readStore, new TokenAuthenticator(tokenDeps))
    const store = startStoreWatcher(this.deps)
    const peerOf = await loadPeerCredentialsReader()
    const serviceUid = process.getuid?.()
    // The client's name only serves fair queuing. The console runs as the service user and names the user
    // that it acts for. All other clients are identified by their socket.
    const localRest = createRestListener({
      ...shared,
      token: async (name, socket) => ({
        name: peerOf(socket)?.uid === serviceUid ? name : getClientId(socket),
        scopes: auditAccess.listLocalScopes(name, socket),
      }),
    })
    const local = routeByPath(createQueryRpcListener(shared), localRest)
    const server = createServer(admitLocalReaders({ paths, log, accountOf }, shared.latency.serve(local)))
    limitConnectionsPerUser(server, peerOf, serviceUid, MAX_USER_REQUESTS_PER_SECOND)
    logThrottledClients(server, 'Unix socket', log)
    await standby.listen(server, () => listenOnPublicSocket(server, paths.netqdSocket))
    shutdownHooks.add('Unix socket', () => {
      server.close()
      server.closeAllConnections()
    })
    // Clients on the network are never relayed, which would lend them this host's identity.
    const remote: QueryListenerDeps = {
      ...shared,
      show: (request, queryClass) => this.showAsServer(request, queryClass),
    }
    const rpc = createQueryRpcListener(remote, (incoming, request) => access.authorize(incoming, request))
    const metrics = new MetricsEndpoint((request) => this.dispatcher.scrape(request), shared.responseBudget)
    // Watches are not offered on the Unix socket: the console uses it, and cannot end a watch at logout.
    const rest = createRestListener({
      ...remote,
      ...tokenDeps,
      watches: new QueryWatchManager(),
      metrics,
      ctsAuthSocket: paths.ctsAuthSocket,
    })
    const httpsServer = createQueryHttpsServer({ paths, address, bindAddress, log }, rpc, rest)
    shutdownHooks.add('HTTPS server', () => httpsServer.close())
    startLoop(this.deps, 'HTTPS server', () => httpsServer.reloadCertificate(), {
      triggers: [httpsServer.certificateFiles],
    })
    startLoop(this.deps, 'key index', () => this.maintainIndex(), {
      triggers: [store.watch((keys) => [keys.log])],
      minPauseMs: INDEX_BATCH_MS,
    })
    await systemd.ready()
    log.info(standby.hasResumed ? 'resumed' : `started, version ${VERSION}`)
    // Started last, so that it stops first. It enters standby between its own requests, which would end it.
    startLoop(this.deps, 'self-check', async (signal) => {
      await callRoute(paths.netqdSocket, aliveRoute, {})
      systemd.alive()
      if (signal.aborted) return 0
      const untilIdleMs = standby.enterIfIdle(this.relay?.preferredServer ?? this.lastServer)
      return Math.min(untilIdleMs, WATCHDOG_FEED_INTERVAL_MS)
    })
  }

  private async maintainIndex(): Promise<number> {
    if (!existsSync(this.deps.paths.serviceSecrets)) return Infinity
    try {
      return await this.dispatcher.maintainIndex()
    } catch (error) {
      // Queries report an unavailable store.
      if (isUnexpectedError(error)) throw error
      return Infinity
    }
  }

  private showAsServer(request: QueryRequest, queryClass: QueryQueueClass): Promise<HttpReply> {
    return request.site === undefined ? this.dispatcher.show(request, queryClass) : this.sites.show(request)
  }

  /** Uses the local store once cts-auth has set up this host as a server; otherwise relays to a server. */
  private async show(request: QueryRequest, queryClass: QueryQueueClass): Promise<HttpReply> {
    const { paths, log } = this.deps
    if (existsSync(paths.serviceSecrets)) return this.showAsServer(request, queryClass)
    if (this.relay) return this.relay.show(request)
    const { servers, vrf } = (await readNetqConfig(paths)).agent
    if (servers.join() === '127.0.0.1') {
      const problem =
        'No telemetry server is configured on this node. Run: sudo netq config add server <ip> (for a cluster, list all three addresses).'
      return toProblemReply(createProblem(503, 'told-of-no-server', problem))
    }
    const currentServers = () => readUpstreamServers(paths.agentStatus, servers)
    const knownServers = new PinnedServerCertificates(paths.knownServers, log)
    this.relay = new QueryRelay(currentServers, knownServers, log, toVrfDevice(vrf), () =>
      readNodeCredentials(paths),
    )
    this.relay.preferredServer = this.lastServer
    return this.relay.show(request)
  }
}
