/** Finds labs and their nodes by the labels that containerlab gives its containers. */

import { errorMessage } from '../../base/platform/log.ts'
import {
  isProcessAlive,
  type ProcessIdentity,
  readLiveProcess,
} from '../../base/platform/process-identity.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { isValidHostname, normalizeHostname } from '../../base/text/net/hostname.ts'
import type { LabNodeRef } from '../nodes/lab-node.ts'
import {
  explainForeignDataPlane,
  findDriver,
  findForeignProcesses,
  readNetworkNamespace,
  readProcessFile,
} from './data-plane.ts'
import type { ContainerDetails, ContainerSummary, DockerClient } from './docker.ts'
import { type DeclaredNodes, readDeclaredNodes } from './topology-file.ts'

const LABELS = {
  lab: 'containerlab',
  node: 'clab-node-name',
  kind: 'clab-node-kind',
  directory: 'clab-node-lab-dir',
  /** Names the chassis of a container that is one of its cards. */
  chassis: 'clab-root-node-name',
  /** Marks containerlab's own helpers, such as a shared terminal. */
  tool: 'tool-type',
} as const

const MANAGEMENT_INTERFACE = 'eth0'
/** A container that containerlab has only cabled, and so has not labeled. */
const EXTERNAL_KIND = 'ext-container'
/** Parts of the host that a topology declares as nodes. */
const HOST_KINDS = ['bridge', 'host']
const MAX_TEXT_CHARS = 100

export interface RunningLab {
  /** As in the label, which may hold any text. */
  readonly name: string
  readonly nodeCount: number
}

/** A node that a driver can poll. */
export interface PollableNode {
  readonly name: string
  readonly driver: string
  readonly address: string
  /** Another container has other keys. */
  readonly containerId: string
}

/** A node that is not read from its kernel. */
interface LabGap {
  readonly name: string
  readonly reason: string
}

export interface LabInventory {
  readonly nodes: readonly LabNodeRef[]
  readonly pollable: readonly PollableNode[]
  readonly gaps: readonly LabGap[]
  /** Of the containers that run. */
  readonly containerIds: readonly string[]
  /** The hostnames that have a container or are in the lab's file. Undefined while that is unusable. */
  readonly members: readonly string[] | undefined
  /** Why the lab's file is unusable. Only nodes without labels are missed then. */
  readonly fileProblem: string | undefined
}

interface Candidate {
  readonly name: string
  readonly kind: string
  /** The container's ID or name. */
  readonly container: string
  readonly labels: Readonly<Record<string, string>>
}

interface RunningContainer {
  readonly details: ContainerDetails
  readonly process: ProcessIdentity
  /** Stays once it was seen, so that a virtual machine that restarts does not pass for Linux meanwhile. */
  foreignProcess?: string | undefined
}

const isNode = ({ Labels }: ContainerSummary) =>
  Boolean(Labels?.[LABELS.lab] && Labels[LABELS.node] && !Labels[LABELS.tool])

export async function listRunningLabs(docker: DockerClient): Promise<RunningLab[]> {
  const containers = (await docker.listContainers(LABELS.lab, 'running')).filter(isNode)
  return [...Map.groupBy(containers, ({ Labels }) => Labels![LABELS.lab]!)]
    .map(([name, nodes]) => ({ name, nodeCount: nodes.length }))
    .sort((a, b) => a.name.localeCompare(b.name))
}

/** Lists the nodes of one lab, again and again. It asks Docker for the details only of new containers. */
export class LabScanner {
  private readonly docker: DockerClient
  private readonly lab: string
  private running = new Map<string, RunningContainer>()
  private hasFoundProcess = false
  private file: { containers: string; nodes: DeclaredNodes; problem?: string } | undefined

  constructor(docker: DockerClient, lab: string) {
    this.docker = docker
    this.lab = lab
  }

  /** Rejects if Docker fails, or if its processes are not those of this machine. */
  async scan(): Promise<LabInventory> {
    const containers = (await this.docker.listContainers(`${LABELS.lab}=${this.lab}`, 'all')).filter(isNode)
    const { nodes: declared, problem: fileProblem } = this.readFile(containers)
    const foreignProcesses = findForeignProcesses()
    const running = new Map<string, RunningContainer>()
    const nodes: LabNodeRef[] = []
    const pollable: PollableNode[] = []
    const gaps: LabGap[] = []
    const addGap = (name: string, reason: string) =>
      gaps.push({
        name: truncatePrintable(name, MAX_TEXT_CHARS),
        reason: truncatePrintable(reason, MAX_TEXT_CHARS),
      })
    const candidates = listCandidates(containers, declared)
    for (const { name: label, kind, container, labels } of candidates) {
      const found = await this.findRunning(container)
      if (!found) continue
      running.set(container, found)
      this.hasFoundProcess = true
      const name = normalizeHostname(label)
      const { details, process } = found
      const obstacle = nodes.some((node) => node.name === name)
        ? 'another node has this name'
        : findObstacle(name, details)
      if (obstacle !== undefined) {
        addGap(label, obstacle)
        continue
      }
      found.foreignProcess ??= foreignProcesses.get(readNetworkNamespace(process.pid) ?? '')
      const reason = explainForeignDataPlane(kind, labels, details, found.foreignProcess)
      nodes.push({
        name,
        pid: process.pid,
        managementInterface: details.HostConfig.NetworkMode === 'none' ? undefined : MANAGEMENT_INTERFACE,
        dataPlane: reason === undefined ? 'linux' : 'other',
      })
      if (reason === undefined) continue
      addGap(name, reason)
      const driver = findDriver(kind)
      const address = Object.values(details.NetworkSettings.Networks ?? {})[0]?.IPAddress
      if (driver && address) pollable.push({ name, driver, address, containerId: details.Id })
    }
    for (const [name, { kind }] of Object.entries(declared)) {
      const isRunning = candidates.some((one) => one.name === name && running.has(one.container))
      if (!isRunning && !HOST_KINDS.includes(kind)) addGap(name, `kind ${kind}, no running container`)
    }
    this.running = running
    const names = [...candidates.map(({ name }) => name), ...Object.keys(declared)]
    const members = fileProblem === undefined ? names.map(normalizeHostname) : undefined
    return { nodes, pollable, gaps, containerIds: [...running.keys()], members, fileProblem }
  }

  /** containerlab writes the file after it has changed the containers, so it is read until they agree. */
  private readFile(containers: readonly ContainerSummary[]): { nodes: DeclaredNodes; problem?: string } {
    if (containers.length === 0) return { nodes: {} }
    const ids = containers.map(({ Id }) => Id).join()
    const labeled = new Set(containers.map(({ Labels }) => Labels![LABELS.node]))
    const lacksContainer = Object.entries(this.file?.nodes ?? {}).some(([name]) => !labeled.has(name))
    if (this.file?.containers === ids && this.file.problem === undefined && !lacksContainer) return this.file
    try {
      this.file = {
        containers: ids,
        nodes: readDeclaredNodes(containers[0]!.Labels![LABELS.directory] ?? ''),
      }
    } catch (error) {
      this.file = { containers: ids, nodes: {}, problem: truncatePrintable(errorMessage(error)) }
    }
    return this.file
  }

  private async findRunning(container: string): Promise<RunningContainer | undefined> {
    const known = this.running.get(container)
    if (known && isProcessAlive(known.process)) return known
    const details = await this.docker.inspect(container)
    if (!details || details.State.Pid === 0) return undefined
    const { Pid: pid } = details.State
    const process = readLiveProcess(pid)
    // With an engine in a virtual machine, the pid is that of an unrelated process here, or of none.
    if (process && readProcessFile(pid, 'cgroup').includes(details.Id)) return { details, process }
    // A busy engine still names the pid of a container that has just ended.
    const hasEnded = this.hasFoundProcess || (await this.docker.inspect(container))?.State.Pid !== pid
    if (hasEnded) return undefined
    throw new Error(
      "Docker's containers are not processes of this machine. Run netq where the engine runs: in its virtual machine, and outside a container",
    )
  }
}

function listCandidates(containers: readonly ContainerSummary[], declared: DeclaredNodes): Candidate[] {
  const labeled = containers.map(({ Id, Labels }) => ({
    name: Labels![LABELS.chassis] || Labels![LABELS.node]!,
    kind: Labels![LABELS.kind] ?? 'unknown',
    container: Id,
    labels: Labels!,
  }))
  const external = Object.entries(declared)
    .filter(([, { kind, longname }]) => kind === EXTERNAL_KIND && isValidHostname(longname))
    .map(([name, { kind, longname }]) => ({ name, kind, container: longname, labels: {} }))
  // The cards of a chassis share one network namespace.
  const isFirstCard = ({ name, labels }: Candidate, index: number) =>
    !labels[LABELS.chassis] || labeled.findIndex((other) => other.name === name) === index
  return [...labeled.filter(isFirstCard), ...external].sort(
    (a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }) || a.container.localeCompare(b.container),
  )
}

/** Returns why not even the cables of a container can be read. */
function findObstacle(name: string, { HostConfig }: ContainerDetails): string | undefined {
  if (!isValidHostname(name)) return 'its name is no hostname'
  if (HostConfig.NetworkMode === 'host') return "shares the host's network"
  return HostConfig.NetworkMode.startsWith('container:') ? "shares another container's network" : undefined
}
