import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo, Server } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { AGENTS_ADDRESS, type LabNetwork } from '../../lab/cluster/netns.ts'
import type { FabricNetwork } from '../../lab/fabric/network.ts'
import { publishInLab } from '../../lab/fabric/port-forward.ts'
import { loopback, managementAddress, type Node } from '../../lab/fabric/topology.ts'
import type { AlertmanagerAlert } from '../../lab/util/alertmanager.ts'
import { endChild } from '../../lab/util/child.ts'
import { unpackPackages } from '../../lab/util/unpack-packages.ts'
import type { PingPair } from './ping-mesh.ts'

/** This file is bundled into dist. */
const CONFIGURATION = join(import.meta.dirname, '../bench/side-by-side')
const PORTS = { node: 9100, ping: 9115, frr: 9342, webhook: 9095 } as const
/** All nodes share this machine's hardware, so only what netq's agent also reads is collected. */
const NODE_COLLECTORS = ['cpu', 'meminfo', 'filesystem', 'netclass', 'netdev']

/** A notification with something new in it. */
export interface Page {
  /** By `performance.now()`. */
  readonly receivedAt: number
  readonly text: string
}

/** Debian's Prometheus and Alertmanager, and its node, FRR and blackbox exporters on each node. */
export class PrometheusStack {
  readonly pages: Page[] = []
  readonly servers: ChildProcess[] = []
  firing: readonly string[] = []
  private readonly hasLossRules: boolean
  private listener: Server | undefined
  private readonly webhook = createServer(async (request, response) => {
    const { alerts } = (await json(request)) as { alerts: (AlertmanagerAlert & { status: string })[] }
    const firing = alerts
      .filter(({ status }) => status === 'firing')
      .map(({ labels }) =>
        ['severity', 'alertname', 'node', 'device', 'peer', 'module']
          .flatMap((name) => labels[name] ?? [])
          .join(' '),
      )
    if (firing.some((text) => !this.firing.includes(text)))
      this.pages.push({ receivedAt: performance.now(), text: firing.sort().join('; ') })
    this.firing = firing
    response.end()
  })

  /** Only the cable faults use loss-rules.yml, whose alerts take a minute to resolve. */
  constructor({ hasLossRules = false } = {}) {
    this.hasLossRules = hasLossRules
  }

  async start(
    fabric: FabricNetwork,
    network: LabNetwork,
    mesh: readonly PingPair[],
    folder: string,
  ): Promise<void> {
    cpSync(CONFIGURATION, folder, { recursive: true })
    if (!this.hasLossRules) rmSync(join(folder, 'loss-rules.yml'))
    const { nodes } = fabric.topology
    const toTarget = (job: keyof typeof PORTS, node: Node, labels = {}) => ({
      targets: [`${managementAddress(node)}:${PORTS[job]}`],
      labels: { node: node.name, ...labels },
    })
    const targets = {
      node: nodes.map((node) => toTarget('node', node)),
      frr: nodes.filter(({ role }) => role !== 'server').map((node) => toTarget('frr', node)),
      ping: mesh.flatMap(({ from, to, target }) =>
        ['ping', ...(from.role === 'server' ? ['full_size_ping'] : [])].map((module) =>
          toTarget('ping', from, { module, target, peer: to.name }),
        ),
      ),
    }
    for (const [job, list] of Object.entries(targets))
      writeFileSync(join(folder, `${job}.json`), JSON.stringify(list))
    await startExporters(fabric, [...NODE_COLLECTORS, ...(this.hasLossRules ? ['netstat'] : [])])
    await once(this.webhook.listen(0, '127.0.0.1'), 'listening')
    const inside = network.inside(AGENTS_ADDRESS)
    this.listener = await publishInLab(
      inside,
      AGENTS_ADDRESS,
      (this.webhook.address() as AddressInfo).port,
      PORTS.webhook,
    )
    for (const command of [
      'prometheus --config.file=prometheus.yml --storage.tsdb.path=series',
      'prometheus-alertmanager --config.file=alertmanager.yml --storage.path=alerts --cluster.listen-address=',
    ])
      this.servers.push(
        spawn(inside[0]!, [...inside.slice(1), ...command.split(' '), '--log.level=error'], {
          cwd: folder,
          stdio: ['ignore', 'ignore', 'inherit'],
        }),
      )
  }

  /** The exporters end with their nodes. */
  async stop(): Promise<void> {
    await Promise.all(this.servers.map((child) => endChild(child)))
    this.listener?.close()
    this.webhook.close().closeAllConnections()
  }
}

async function startExporters(fabric: FabricNetwork, collectors: readonly string[]): Promise<void> {
  const programs = unpackPackages(
    'prometheus-node-exporter',
    'prometheus-frr-exporter',
    'prometheus-blackbox-exporter',
  )
  const modules = readFileSync(join(CONFIGURATION, 'blackbox.yml'), 'utf8')
  for (const {
    node,
    configuration: { frr },
  } of fabric.configured) {
    const ospf = frr?.daemons.includes('ospfd') ? '' : '--no-collector.ospf'
    const commands = [
      `node-exporter --collector.disable-defaults ${collectors.map((name) => `--collector.${name}`).join(' ')}`,
      'blackbox-exporter --config.file=/etc/lab/blackbox.yml',
      ...(frr ? [`frr-exporter --collector.bgp6 --collector.bgpl2vpn --no-collector.bfd ${ospf}`] : []),
    ]
    // The addresses of the links between switches are not routed.
    const own = frr
      ? modules.replaceAll('icmp: { ', `icmp: { source_ip_address: ${loopback(node)}, `)
      : modules
    await fabric
      .getNode(node.name)
      .script(
        `cat >/etc/lab/blackbox.yml <<'END'\n${own}END\n${commands.map((command) => `setsid ${programs}/usr/bin/prometheus-${command} </dev/null >>/var/log/exporters.log 2>&1 &`).join('\n')}`,
      )
  }
}
