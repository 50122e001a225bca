import { closeSync, statSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { isValidHostname, normalizeHostname } from '../../base/text/net/hostname.ts'
import { type Cable, type LabCabling, readCabling } from './cabling.ts'
import { LabHost } from './lab-host.ts'
import type { LabNodeRef } from './lab-node.ts'
import { NetworkNamespace } from './network-namespace.ts'
import type { SystemCalls } from './system-calls.ts'

/** Below the debounce of a poll, so that a poll never sees cables from before its trigger. */
const MAX_CABLING_AGE_MS = 40

export interface OpenLabOptions {
  readonly system: SystemCalls
  readonly log: Logger
  readonly bridgePid: number | undefined
  /** Must stop reading the host before it returns. */
  onClosing?(host: LabHost): void
}

interface OpenNode {
  readonly ref: LabNodeRef
  readonly namespace: NetworkNamespace
  readonly exitWatch: ReturnType<SystemCalls['watchExit']>
}

/** Holds the namespaces of the running nodes of a lab, and knows the cables between them. */
export class OpenLab {
  /** The Linux nodes and the bridges, by hostname. */
  readonly hosts = new Map<string, LabHost>()
  /** Why a listed node is not open, by hostname. */
  readonly problems = new Map<string, string>()
  private readonly options: OpenLabOptions
  private readonly nodes = new Map<string, OpenNode>()
  /** Interface names, by hostname. */
  private readonly bridges = new Map<string, string>()
  private readonly bridgeNamespace: NetworkNamespace
  private cabling: { readonly at: number; readonly value: LabCabling } | undefined

  /** Throws if this process may not enter namespaces. */
  constructor(options: OpenLabOptions) {
    this.options = options
    this.bridgeNamespace = new NetworkNamespace(options.system, options.bridgePid ?? process.pid)
  }

  /** Opens the nodes and bridges that are new, and closes those that have gone. */
  update(refs: readonly LabNodeRef[]): void {
    const listed = new Map(refs.map((ref) => [normalizeHostname(ref.name), ref]))
    for (const [hostname, { ref }] of this.nodes)
      if (!isDeepStrictEqual(ref, listed.get(hostname))) this.closeNode(hostname)
    for (const hostname of this.problems.keys()) if (!listed.has(hostname)) this.problems.delete(hostname)
    for (const hostname of this.bridges.keys()) if (listed.has(hostname)) this.closeHost(hostname)
    for (const [hostname, ref] of listed) if (!this.nodes.has(hostname)) this.tryToOpenNode(hostname, ref)
    this.cabling = undefined
    this.updateBridges()
  }

  isOpen({ name }: LabNodeRef): boolean {
    return this.nodes.has(normalizeHostname(name))
  }

  listCables(hostname: string): readonly Cable[] {
    return this.readCabling().cables.get(hostname) ?? []
  }

  close(): void {
    for (const hostname of this.nodes.keys()) this.closeNode(hostname)
    for (const hostname of this.bridges.keys()) this.closeHost(hostname)
    this.bridgeNamespace.close()
  }

  private readCabling(): LabCabling {
    if (!this.cabling || performance.now() - this.cabling.at > MAX_CABLING_AGE_MS) {
      const at = performance.now()
      const nodes = [...this.nodes].map(([hostname, { ref, namespace }]) => ({
        hostname,
        namespace,
        managementInterface: ref.managementInterface,
      }))
      this.cabling = { at, value: readCabling([...nodes, { namespace: this.bridgeNamespace }]) }
    }
    return this.cabling.value
  }

  /** A bridge that has lost its last node stays, or it would look like an agent that fell silent. */
  private updateBridges(): void {
    const existing = new Set(this.bridgeNamespace.listLinks().map(({ name }) => name))
    for (const [hostname, bridge] of this.bridges) if (!existing.has(bridge)) this.closeHost(hostname)
    for (const [hostname, bridge] of this.readCabling().bridges) {
      if (this.hosts.has(hostname)) continue
      this.openHost(hostname, this.bridgeNamespace, bridge)
      this.bridges.set(hostname, bridge)
    }
  }

  private tryToOpenNode(hostname: string, ref: LabNodeRef): void {
    try {
      this.openNode(hostname, ref)
      this.problems.delete(hostname)
    } catch (error) {
      const isGone = ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')
      const problem = isGone ? 'it has stopped' : errorMessage(error)
      if (this.problems.get(hostname) !== problem)
        this.options.log[isGone ? 'info' : 'warning'](`cannot read node ${hostname}: ${problem}`)
      this.problems.set(hostname, problem)
    }
  }

  private openNode(hostname: string, ref: LabNodeRef): void {
    const { system } = this.options
    if (!isValidHostname(hostname)) throw new Error('its name is not a valid hostname')
    const { ino } = statSync(`/proc/${ref.pid}/ns/net`)
    if (ino === this.bridgeNamespace.inode || ino === statSync('/proc/self/ns/net').ino)
      throw new Error('it uses the network of this machine')
    const owner = this.nodes.values().find(({ namespace }) => namespace.inode === ino)
    if (owner) throw new Error(`it uses the network of ${owner.ref.name}`)
    const namespace = new NetworkNamespace(system, ref.pid)
    try {
      // An open namespace would keep the links of a stopped node up.
      const exitWatch = system.watchExit(ref.pid, () => this.closeNode(hostname))
      this.nodes.set(hostname, { ref, namespace, exitWatch })
      if (ref.dataPlane === 'linux') this.openHost(hostname, namespace, ref)
    } catch (error) {
      if (this.nodes.has(hostname)) this.closeNode(hostname)
      else namespace.close()
      throw error
    }
  }

  private openHost(hostname: string, namespace: NetworkNamespace, subject: LabNodeRef | string): void {
    const { system } = this.options
    const listCables = () => this.listCables(hostname)
    this.hosts.set(hostname, new LabHost({ system, hostname, namespace, subject, listCables }))
  }

  private closeNode(hostname: string): void {
    const { namespace, exitWatch } = this.nodes.get(hostname)!
    this.closeHost(hostname)
    this.nodes.delete(hostname)
    exitWatch.poller.close()
    closeSync(exitWatch.fd)
    namespace.close()
  }

  private closeHost(hostname: string): void {
    const host = this.hosts.get(hostname)
    if (!host) return
    this.hosts.delete(hostname)
    this.bridges.delete(hostname)
    this.options.onClosing?.(host)
    host.access.close()
  }
}
