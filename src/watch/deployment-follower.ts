import type { LostTraffic } from '../protocol/alerts/alert-losses.ts'
import { CONVERGENCE_MS } from '../protocol/alerts/timing.ts'
import type { LabInventory } from './discovery/containerlab.ts'
import { listAgentStatuses, type ServerCommandRunner } from './server/server-commands.ts'

const ALL_NODES = '*'

interface DeploymentFollowerDeps {
  readonly run: ServerCommandRunner
  readonly report: (line: string) => void
  /** Deletes a node's identity. The server refuses a decommissioned one, and the node may return. */
  readonly forgetAgent: (name: string) => void
}

type Deployment = Pick<LabInventory, 'containerIds' | 'members'>

/** The part of `show alerts json` that is used. */
interface ShownAlert {
  readonly id: string
  readonly state: string
  readonly losses: readonly { readonly to: LostTraffic['to']; readonly prefix: string | null }[]
  readonly conditions: readonly { hostname: string; peer: string | null; scope: string }[]
}

/** Tells the server which changes of the lab are no faults: a node that has left it, and a redeployment. */
export class DeploymentFollower {
  private readonly deps: DeploymentFollowerDeps
  /** The hosts that the server may know. */
  private hosts: Set<string> | undefined
  private readonly leaving = new Set<string>()
  /** When each host was decommissioned, for as long as the checks may take to follow. */
  private readonly removedAt = new Map<string, number>()
  private containerIds: readonly string[] = []
  private isSilenced = false
  /** When the containers that were last added have had time to converge. */
  private convergesAt = Number.POSITIVE_INFINITY

  constructor(deps: DeploymentFollowerDeps) {
    this.deps = deps
  }

  /**
   * Rejects if the server fails, and continues with the next call.
   * @param reporting the hosts whose agents run, which include the bridges
   * @param now in ms, on a monotonic clock
   */
  async update({ containerIds, members }: Deployment, reporting: readonly string[], now: number) {
    // The kept history of a lab that is gone stays as it is.
    if (!this.hosts && containerIds.length === 0) return
    this.hosts ??= new Set((await listAgentStatuses(this.deps.run)).keys())
    const remaining = containerIds.filter((id) => this.containerIds.includes(id))
    if (this.containerIds.length > 0 && remaining.length === 0) await this.silence()
    if (remaining.length < containerIds.length) this.convergesAt = now + CONVERGENCE_MS
    this.containerIds = containerIds
    if (members) await this.removeFormerMembers(this.hosts, new Set([...members, ...reporting]), now)
    if (this.removedAt.size > 0) await this.acceptLostSubnets(now)
    const isRemoving = this.leaving.size + this.removedAt.size > 0
    if (now >= this.convergesAt && !isRemoving) await this.expectWhatWorks()
  }

  private async silence(): Promise<void> {
    const { run, report } = this.deps
    this.convergesAt = Number.POSITIVE_INFINITY
    if (this.isSilenced) return
    await run('silence', ALL_NODES, 'for', '30d', 'comment', 'the lab was stopped or destroyed')
    this.isSilenced = true
    report('The lab was stopped or destroyed. Alerts are silenced until it runs again.')
  }

  private async expectWhatWorks(): Promise<void> {
    const { run, report } = this.deps
    // It fails while nothing works, which must not prolong the silence.
    await run('learn', 'baseline').catch(() => {})
    this.convergesAt = Number.POSITIVE_INFINITY
    if (!this.isSilenced) return
    // The user may have ended it.
    await run('unsilence', ALL_NODES).catch(() => {})
    this.isSilenced = false
    report('The lab runs again. Alerts are no longer silenced.')
  }

  private async removeFormerMembers(hosts: Set<string>, members: ReadonlySet<string>, now: number) {
    const { run, report, forgetAgent } = this.deps
    for (const name of members) {
      hosts.add(name)
      this.leaving.delete(name)
      this.removedAt.delete(name)
    }
    for (const name of hosts.difference(members).difference(this.leaving)) {
      this.leaving.add(name)
      // Most nodes are no devices.
      await run('del', 'device', name).catch(() => {})
      if (!this.isSilenced) report(`${name} has left the lab, and is decommissioned within two minutes.`)
    }
    if (this.leaving.size === 0) return
    const statuses = await listAgentStatuses(run)
    for (const name of this.leaving) {
      // The server removes only a host that has been silent for long enough.
      if (statuses.get(name) === 'Rotten') await run('decommission', name, 'yes')
      else if (statuses.has(name)) continue
      forgetAgent(name)
      hosts.delete(name)
      this.leaving.delete(name)
      this.removedAt.set(name, now)
    }
  }

  /** A node takes its veth pairs with it, and so their subnets. Decommissioning accepts no prefix. */
  private async acceptLostSubnets(now: number): Promise<void> {
    const { run } = this.deps
    const { alerts } = JSON.parse(await run('show', 'alerts', 'json')) as { alerts: ShownAlert[] }
    for (const alert of alerts.filter((one) => hasLostOnlyLinksTo(one, this.removedAt)))
      await run('accept', 'alert', alert.id, 'comment', 'the node has left the lab')
    for (const [name, time] of this.removedAt) if (now - time >= CONVERGENCE_MS) this.removedAt.delete(name)
  }
}

function hasLostOnlyLinksTo(
  { state, conditions, losses }: ShownAlert,
  removed: ReadonlyMap<string, unknown>,
) {
  const isRemoved = (name: string | null) => name !== null && removed.has(name)
  const links = conditions.filter(({ scope }) => scope === 'link')
  const neighbors = new Set(links.map(({ hostname }) => hostname))
  return (
    state === 'firing' &&
    losses.length > 0 &&
    links.every(({ hostname, peer }) => isRemoved(hostname) || isRemoved(peer)) &&
    links.length > 0 &&
    losses.every(
      ({ to, prefix }) => prefix !== null && to?.every((end) => end === prefix || neighbors.has(end)),
    )
  )
}
