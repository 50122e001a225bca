import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { buildLeafSpine, type FabricSizes, listNeighbors, type Node } from '../../../lab/fabric/topology.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { createConsoleListener } from '../../../src/console/handler.ts'
import { StaticFiles } from '../../../src/console/static-files.ts'
import { CLUSTER_STATUS_PSEUDO_HOST } from '../../../src/history/ingest/agent-status-recorder.ts'
import { ResponseMemoryBudget } from '../../../src/http/response-memory-budget.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import type {
  ConsoleClusterStatus,
  ConsoleMasterChanges,
  ConsoleServerStatus,
} from '../../../src/protocol/console/console-api.ts'
import { PROTOCOL_VERSION } from '../../../src/protocol/core/version.ts'
import type { PollStatus } from '../../../src/protocol/poller/poll-status.ts'
import type { PendingAgent, StoreReader } from '../../../src/protocol/read-model.ts'
import { parseAroundTime } from '../../../src/query/core/time-range.ts'
import { createRestListener } from '../../../src/query/rest/handler.ts'
import { routeByPath } from '../../../src/query/service/https-server.ts'
import { createQueryRpcListener } from '../../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../../src/query/service/scheduler.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { HOUR, NOW, polledDevice, SECOND, show } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

/** The history stands in for the live store, but these queries read other sources for the past. */
const SAMPLE_QUERIES = ['resource-util', 'interface-utilization', 'dom']
const PATH_QUERIES = ['trace', 'impact', 'check-redundancy', 'endpoints']

export const BEGIN = NOW - 48 * HOUR

/**
 * A console over a synthetic network with full history. The pages, HTTP handlers and queries are real; there
 * are no agents and no Redis.
 */
export class SyntheticConsole {
  readonly fixture = new HistoryFixture(BEGIN)
  /** Additional query sources, such as statistics or a blueprint. */
  extraSources: Parameters<typeof show>[6] = {}
  /** A separate network for the queries that follow routes, if set. */
  traceNetwork: StoreReader | undefined
  /** A separate history for traces over a range, if set. */
  traceHistory: HistoryFixture['history'] | undefined
  /** The agents that wait for approval now. */
  pendingAgents: readonly PendingAgent[] = []
  /** Added to each query, so that the queries of a page are pending together, as on a large network. */
  queryDelayMs = 0
  readonly address = `http://${freshAddresses()[0]}:9443`
  readonly directory = mkdtempSync(join(tmpdir(), 'console-'))
  private readonly servers: Server[] = []

  async start(): Promise<void> {
    const paths = resolvePaths(this.directory)
    const log = createLog('console', 'error')
    const deps = {
      log,
      scheduler: new QueryScheduler(),
      responseBudget: new ResponseMemoryBudget(),
      token: async () => ({ name: 'root' }),
    }
    const show = (request: QueryRequest) => this.show(request)
    const netqd = routeByPath(
      createQueryRpcListener({ ...deps, show }),
      createRestListener({ ...deps, show }),
    )
    const sessions = {
      fetchAccount: async () => ({ user: 'root', administers: true }),
      logIn: async () => ({ ok: false, why: 'already logged in' }) as const,
      logOut: async () => {},
    }
    const staticFiles = new StaticFiles(join(import.meta.dirname, '../../../dist/web'))
    const manualDirectory = join(import.meta.dirname, '../../../dist/docs')
    const listener = createConsoleListener({ paths, sessions, staticFiles, manualDirectory, log })
    for (const socket of [paths.netqdSocket, paths.ctsAuthSocket])
      mkdirSync(dirname(socket), { recursive: true })
    await this.listen(createServer(netqd), { path: paths.netqdSocket })
    await this.listen(createServer(ctsAuth), { path: paths.ctsAuthSocket })
    const { hostname: host, port } = new URL(this.address)
    // Every request is logged in.
    const open = createServer((request, response) => {
      request.headers.cookie = '__Host-netq=somebody'
      // The console takes the current time from this header.
      response.setHeader('date', new Date(NOW).toUTCString())
      listener(request, response)
    })
    await this.listen(open, { host, port: Number(port) })
  }

  close(): void {
    for (const server of this.servers) {
      server.close()
      server.closeAllConnections()
    }
    this.fixture.close()
    rmSync(this.directory, { recursive: true })
  }

  private async listen(server: Server, where: { path: string } | { host: string; port: number }) {
    this.servers.push(server)
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(where, resolve))
  }

  private async show(request: QueryRequest) {
    if (this.queryDelayMs > 0) await delay(this.queryDelayMs)
    const past = (request.question === 'trace-history' && this.traceHistory) || this.fixture.history
    const at = parseAroundTime(request, NOW) ?? NOW
    const suppressions = undefined
    const servers = undefined
    const store = (PATH_QUERIES.includes(request.question) && this.traceNetwork) || past.openAt(at, NOW)
    if (request.args.around !== true) store.asking = async () => this.pendingAgents
    if (SAMPLE_QUERIES.includes(request.question) && request.args.around !== true) {
      const { past: _, ...health } = await store.health()
      store.health = async () => health
    }
    const { body, exit } = await show(request, store, at, past, suppressions, servers, this.extraSources)
    return {
      status: 200,
      type: 'application/json',
      body,
      ...(exit === undefined ? {} : { exitStatus: exit }),
    }
  }
}

const IN_SECONDS = NOW / 1000

const buildServer = (server: string, overrides: Partial<ConsoleServerStatus>): ConsoleServerStatus => ({
  server,
  role: 'replica',
  status: 'ok',
  grade: 0,
  since: IN_SECONDS - 4 * 3600,
  version: '0.1.0',
  redis: true,
  sentinel: true,
  agents: 0,
  lagSeconds: 0,
  applied: 812_000,
  room: { memoryUsed: 210e6, memoryMax: 4e9, diskFree: 61e9, diskTotal: 80e9 },
  ...overrides,
})

const CLUSTER_NOW: ConsoleClusterStatus = {
  self: '10.0.0.6',
  at: IN_SECONDS,
  formed: true,
  state: 'degraded',
  writesTaken: true,
  reasons: ['10.0.0.7: unreachable'],
  servers: [
    buildServer('10.0.0.5', { role: 'master', agents: 27, lagSeconds: null }),
    buildServer('10.0.0.6', {}),
    buildServer('10.0.0.7', {
      status: 'unreachable',
      grade: 2,
      since: IN_SECONDS - 720,
      redis: null,
      sentinel: null,
      lagSeconds: null,
      applied: null,
      version: null,
      room: null,
    }),
  ],
  agents: '27 fresh, 0 waiting, 1 rotten; 0 batches spooled',
  sentinels: { agree: 2, all: 3, needed: 2 },
}

const FAILOVER_HISTORY: ConsoleMasterChanges = {
  changes: [
    {
      time: IN_SECONDS - 4 * 3600,
      from: '10.0.0.7',
      to: '10.0.0.5',
      gapSeconds: 0.38,
      resent: 4,
      why: 'failover: the master was lost',
    },
    {
      time: IN_SECONDS - 30 * 3600,
      from: '10.0.0.5',
      to: '10.0.0.7',
      gapSeconds: 0.15,
      resent: 0,
      why: 'asked for by an operator',
    },
  ],
}

/** Serves the public status routes of cts-auth. */
const ctsAuth: RequestListener = ({ url }, response) => {
  const body = url === '/v1/console' ? CLUSTER_NOW : url === '/v1/history' ? FAILOVER_HISTORY : undefined
  response.writeHead(body ? 200 : 404, { 'content-type': 'application/json' })
  response.end(JSON.stringify(body ?? { error: 'not found' }))
}

/** A leaf-spine fabric whose agents have reported since the start of history. */
export class SyntheticFabric {
  private readonly fixture: HistoryFixture
  private readonly topology: ReturnType<typeof buildLeafSpine>

  constructor(past: HistoryFixture, sizes: FabricSizes) {
    this.fixture = past
    this.topology = buildLeafSpine(sizes)
    past.file.agents.add(CLUSTER_STATUS_PSEUDO_HOST, BEGIN, JSON.stringify({ writableSince: BEGIN }))
    for (const node of this.topology.nodes) this.begin(node)
  }

  private begin(node: Node): void {
    const neighbors = listNeighbors(this.topology, node.name)
    const isSwitch = node.role !== 'server'
    const info = {
      version: '0.1.0',
      protocol: PROTOCOL_VERSION,
      systemStart: BEGIN - 30 * 24 * HOUR,
      agentStart: BEGIN,
      ntpSync: true,
      spooledBatches: 0,
      spooledBytes: 0,
      heartbeatMs: 30 * SECOND,
      unreadable: {},
    }
    this.fixture.add(BEGIN, node.name, {
      inventory: buildRow('inventory', {
        switch: isSwitch ? 'SN2410' : null,
        os: isSwitch ? 'Cumulus Linux' : 'Debian GNU/Linux',
        cpu: 'x86_64',
        asic: isSwitch ? 'Spectrum' : null,
        ports: isSwitch ? '48 x 25G-SFP28 & 8 x 100G-QSFP28' : null,
      }),
      link: neighbors.map(({ port }) => linkRow(port, 'up')),
      lldp: neighbors.map(({ port, peer, peerPort }) => ({
        interface: port,
        peerHostname: peer.name,
        peerInterface: peerPort,
      })),
      bgp: neighbors
        .filter(({ peer }) => isSwitch && peer.role !== 'server')
        .map(({ port, peer }) => sessionRow(port, node, peer, 'established')),
    })
    this.fixture.file.agents.add(node.name, BEGIN, JSON.stringify({ skew: 0, initialized: BEGIN, info }))
  }

  /** Fails a cable: both ends go down, LLDP drops the neighbors, and the BGP sessions fail. */
  cut(at: number, hostname: string, port: string): void {
    const [{ peer, peerPort }] = listNeighbors(this.topology, hostname).filter(
      (neighbor) => neighbor.port === port,
    ) as [ReturnType<typeof listNeighbors>[number]]
    const localNode = this.topology.nodes.find(({ name }) => name === hostname)!
    for (const [local, name, remote, remotePort] of [
      [localNode, port, peer, peerPort],
      [peer, peerPort, localNode, port],
    ] as const) {
      this.fixture.add(at, local.name, { link: linkRow(name, 'down') })
      this.fixture.add(at + SECOND, local.name, { lldp: `${name} ${remote.name} ${remotePort}` })
      if ([local, remote].every(({ role }) => role !== 'server'))
        this.fixture.add(at + SECOND, local.name, { bgp: sessionRow(name, local, remote, 'failed') })
    }
  }

  /** Makes a node a polled device. */
  poll(at: number, hostname: string, status: Partial<PollStatus>, notProvided: readonly string[]): void {
    const { info } = polledDevice(hostname, status, {}, notProvided)
    this.fixture.file.agents.add(hostname, at, JSON.stringify({ skew: 0, initialized: BEGIN, info }))
  }

  /** Stops the heartbeats of an agent. */
  silence(at: number, hostname: string): void {
    const before = JSON.parse(this.fixture.file.agents.readAllAt(at).get(hostname)!)
    this.fixture.file.agents.add(hostname, at, JSON.stringify({ ...before, seen: at }))
  }
}

/** Builds a row with all fields of its table, null by default. */
function buildRow(table: string, values: Row): Row {
  return Object.fromEntries(findTable(table)!.fields.map((field) => [field, values[field] ?? null]))
}

const linkRow = (name: string, state: string) =>
  buildRow('link', {
    interface: name,
    type: name.startsWith('eth') ? 'eth' : 'swp',
    state,
    adminState: 'up',
    vrf: 'default',
    mtu: 9216,
    members: [],
    vlans: [],
    active: [],
  })

const sessionRow = (port: string, localNode: Node, peer: Node, state: string) =>
  buildRow('bgp', {
    vrf: 'default',
    peerName: port,
    peerHostname: peer.name,
    state,
    asn: 65000 + localNode.id,
    peerAsn: 65000 + peer.id,
    reason: state === 'failed' ? 'Interface down' : null,
  })

/** server01 reaches 10.1.2.101 on server02 through two spines, of which the second has no route. */
export function buildEcmpNetwork(): FakeNetwork {
  const network = new FakeNetwork()
  for (const i of [1, 2]) {
    const leaf = `leaf0${i}`
    const server = `server0${i}`
    const subnet = `10.1.${i}`
    network.node(leaf, `10.0.0.1${i}`).node(`spine0${i}`, `10.0.0.2${i}`).node(server)
    const gateway = network.link(leaf, 'swp1')
    const card = network.link(server, 'eth1', { type: 'eth' })
    network.address(leaf, 'swp1', `${subnet}.1/24`).address(server, 'eth1', `${subnet}.101/24`)
    network.neighbor(leaf, 'swp1', `${subnet}.101`, card).neighbor(server, 'eth1', `${subnet}.1`, gateway)
    network.cable(leaf, 'swp1', server, 'eth1').route(server, '0.0.0.0/0', [`${subnet}.1: eth1`])
  }
  for (const i of [1, 2])
    for (const j of [1, 2]) network.routed(`leaf0${i}`, `swp5${j}`, `spine0${j}`, `swp${i}`)
  for (const [from, to] of [
    [1, 2],
    [2, 1],
  ] as const) {
    const up = [1, 2].map((j) => `${linkLocal(`spine0${j}`, `swp${from}`)}: swp5${j}`)
    network.route(`leaf0${from}`, `10.1.${to}.0/24`, up)
    network.route('spine01', `10.1.${to}.0/24`, [`${linkLocal(`leaf0${to}`, 'swp51')}: swp${to}`])
  }
  return network
}
