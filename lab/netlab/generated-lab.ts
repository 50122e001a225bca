/** Reads what `netlab create` has written for containerlab. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parse } from 'yaml'
import { parseStatedPings, type StatedPing, type ValidationStep } from './stated-pings.ts'

const TOPOLOGY_FILE = 'clab.yml'
const SNAPSHOT_FILE = 'netlab.snapshot.yml'
/** Every router's first script has these two, and runs them only if the kernel has VRFs or lacks `lo`. */
const OPTIONAL_DEVICES = /ip link add (mgmt|lo) type .*/g
const OWN_KERNEL_FEATURE = /type:? (vrf|vlan|bond|dummy)\b|net\.mpls\./

export interface GeneratedNode {
  readonly name: string
  readonly isHost: boolean
  readonly managementIp: string
  /** Texts by name, in the order in which they run. */
  readonly scripts: ReadonlyMap<string, string>
  /** The text of /etc/frr/daemons, if it runs FRR. */
  readonly daemons: string | undefined
  readonly hostsFile: string
}

export interface LinkEnd {
  readonly node: string
  readonly interface: string
}

export interface GeneratedLab {
  readonly name: string
  readonly nodes: readonly GeneratedNode[]
  /** They belong to the lab's host, and are named in links like nodes. */
  readonly bridges: readonly string[]
  /** One with a single end is a dummy interface. */
  readonly links: readonly (readonly LinkEnd[])[]
  readonly managementSubnet: string
  readonly pings: readonly StatedPing[]
}

interface TopologyNode {
  readonly kind: string
  readonly 'mgmt-ipv4': string
  readonly binds?: readonly string[]
}

interface Topology {
  readonly mgmt: { readonly 'ipv4-subnet': string }
  readonly topology: {
    readonly nodes: Readonly<Record<string, TopologyNode>>
    readonly links?: readonly { readonly endpoints?: readonly string[]; readonly endpoint?: LinkEnd }[] | null
  }
}

interface SnapshotNode {
  readonly role?: string
  readonly clab?: {
    readonly config_templates?: readonly { readonly source: string; readonly mode?: string }[]
  }
}

/** Throws with the reason if the lab cannot run on our nodes. */
function readTopology(directory: string): Topology {
  for (const file of [TOPOLOGY_FILE, SNAPSHOT_FILE])
    if (!existsSync(join(directory, file))) throw new Error(`netlab did not generate its ${file}`)
  const topology = parse(readFileSync(join(directory, TOPOLOGY_FILE), 'utf8')) as Topology
  for (const [name, { kind }] of Object.entries(topology.topology.nodes))
    if (kind !== 'linux' && kind !== 'bridge') throw new Error(`${name} needs the image of the kind ${kind}`)
  return topology
}

/** Tells how a lab can run, without the cost of reading its snapshot. Throws with the reason if it cannot. */
export function surveyLab(directory: string): { nodeCount: number; needsOwnKernel: boolean } {
  const nodeCount = Object.keys(readTopology(directory).topology.nodes).length
  const texts = readdirSync(join(directory, 'node_files'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .concat(join(directory, TOPOLOGY_FILE))
    .map((path) => readFileSync(path, 'utf8').replace(OPTIONAL_DEVICES, ''))
  return { nodeCount, needsOwnKernel: texts.some((text) => OWN_KERNEL_FEATURE.test(text)) }
}

export function readGeneratedLab(directory: string): GeneratedLab {
  const { mgmt, topology } = readTopology(directory)
  const read = (path: string) => readFileSync(join(directory, path), 'utf8')
  // Most of a snapshot is netlab's defaults, which would take a second to parse.
  const sections = read(SNAPSHOT_FILE)
    .split(/^(?=\w)/m)
    .filter((text) => /^(nodes|validate):/.test(text))
  const { nodes, validate = [] } = parse(sections.join('')) as {
    nodes: Record<string, SnapshotNode>
    validate?: ValidationStep[]
  }
  const { bridge: bridges = [], linux = [] } = Object.groupBy(
    Object.entries(topology.nodes),
    ([, { kind }]) => kind,
  )
  return {
    name: basename(directory),
    nodes: linux.map(([name, node]) => toGeneratedNode(name, node, nodes[name] ?? {}, read)),
    bridges: bridges.map(([name]) => name),
    links: (topology.links ?? []).map(({ endpoints = [], endpoint }) =>
      endpoint ? [endpoint] : endpoints.map(parseLinkEnd),
    ),
    managementSubnet: mgmt['ipv4-subnet'],
    pings: parseStatedPings(validate, nodes),
  }
}

function parseLinkEnd(text: string): LinkEnd {
  const [node = '', name = ''] = text.split(':')
  return { node, interface: name }
}

/** The scripts of a router are bound into it. netlab runs those of a host in its network namespace. */
function toGeneratedNode(
  name: string,
  node: TopologyNode,
  { role, clab }: SnapshotNode,
  read: (path: string) => string,
): GeneratedNode {
  const binds = (node.binds ?? []).map((bind) => bind.split(':') as [source: string, target: string])
  const readBind = (path: string) => {
    const bind = binds.find(([, target]) => target === path)
    return bind && read(bind[0])
  }
  const scripts = [
    ...binds.flatMap(([source, target]) => (target.startsWith('/etc/config/') ? source : [])),
    ...(clab?.config_templates ?? []).flatMap(({ source, mode }) =>
      mode === 'ns' ? `node_files/${name}/${source}` : [],
    ),
  ]
  return {
    name,
    isHost: role === 'host',
    managementIp: node['mgmt-ipv4'],
    scripts: new Map(scripts.map((path) => [basename(path), read(path)])),
    daemons: readBind('/etc/frr/daemons'),
    hostsFile: readBind('/etc/hosts') ?? '127.0.0.1 localhost\n',
  }
}
