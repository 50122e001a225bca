import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { bindNodeMatcher, splitLinkSelector } from '../../base/text/net/node-selector.ts'
import { createFailure, type Failure, type ImpactFinding } from '../../network/analysis/failure.ts'
import { listStaleNodes } from '../../network/analysis/impact.ts'
import { isPhysicalType, PortMap } from '../../network/analysis/port-map.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { requireValidSelector } from '../../settings/labels/selectors.ts'
import { createNameFilter, getStringArgument } from '../../tables/core/filters.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { createHostFilter, type QueryParams } from '../core/handler.ts'

interface SelectedLink {
  readonly hostnames: readonly string[]
  /** The name or pattern of a port or a bond on each of the nodes. */
  readonly port: string
}

/** What the arguments of `show impact` name. All of it fails together. */
export interface FailureSelection {
  readonly nodes: readonly string[]
  readonly links: readonly SelectedLink[]
  /** With any of these, nothing is assessed: a part of the failure could pass for safe. */
  readonly problems: readonly ImpactFinding[]
}

const toNotFound = (reason: string, nodes: readonly string[] = []): ImpactFinding => ({
  result: 'unknown',
  code: 'not-found',
  nodes,
  reason,
})

export function selectFailure(params: QueryParams, agents: readonly AgentRecord[]): FailureSelection {
  const { hostname, args } = params
  const getList = (name: string) => getStringArgument(args, name)?.split(',')
  const ports = getList('physical-port')
  const nodeList = getList('hostnames')
  const linkList = getList('links')
  const misuse = explainMisuse(hostname, ports, nodeList ?? linkList)
  if (misuse) return { nodes: [], links: [], problems: [toNotFound(misuse)] }
  const problems: ImpactFinding[] = []
  const findNodes = (pattern: string) => {
    requireValidSelector(pattern)
    const matches = pattern === hostname ? createHostFilter(params) : bindNodeMatcher(pattern, agents)
    const found = agents.map((agent) => agent.hostname).filter(matches)
    if (found.length === 0) problems.push(toNotFound(`no agent matches ${truncatePrintable(pattern)}`))
    return found.sort(naturalCompare)
  }
  const named = hostname === undefined ? [] : findNodes(hostname)
  const nodes = ports ? [] : [...new Set([...named, ...(nodeList ?? []).flatMap(findNodes)])]
  const links = [
    ...(ports ?? []).map((port) => ({ hostnames: named, port })),
    ...(linkList ?? [])
      .map(splitLinkSelector)
      .map(({ node, port }) => ({ hostnames: findNodes(node), port })),
  ]
  return { nodes, links, problems }
}

function explainMisuse(hostname?: string, ports?: readonly string[], list?: readonly string[]) {
  if (list && (hostname !== undefined || ports))
    return 'name all that fails after nodes and links, as in: netq show impact nodes spine01 links leaf01:swp52'
  return !list && hostname === undefined
    ? 'name the node that fails, as in: netq spine01 show impact'
    : undefined
}

/** For example `spine01 and swp52 of leaf01`. It is empty if nothing was found. */
export function formatSelection({ nodes, links }: FailureSelection): string {
  const ports = links.flatMap(({ hostnames, port }) =>
    hostnames.length > 0 ? `${truncatePrintable(port)} of ${formatShortList(hostnames)}` : [],
  )
  return [nodes, ports].flatMap((names) => formatShortList(names) || []).join(' and ')
}

/** Returns the reasons instead if a node is stale, or lacks a port. */
export function resolveFailure(
  snapshot: NetworkState,
  { nodes, links }: FailureSelection,
): Failure | ImpactFinding[] {
  const problems = listStaleNodes(snapshot, [...nodes, ...links.flatMap(({ hostnames }) => hostnames)])
  if (problems.length > 0) return problems
  const map = PortMap.of(snapshot)
  const failed = links.flatMap(({ hostnames, port }) => {
    const matches = createNameFilter({ port }, 'port')
    return hostnames.flatMap((hostname) => {
      const found = (snapshot.rows(linkTable, hostname) ?? []).filter(
        ({ row }) => (isPhysicalType(row.type) || isBondType(row.type)) && matches(row.interface),
      )
      if (found.length === 0)
        problems.push(toNotFound(`no port or bond is named ${truncatePrintable(port)}`, [hostname]))
      return found.flatMap(({ row }) => map.find({ hostname, interface: String(row.interface) }))
    })
  })
  return problems.length > 0 ? problems : createFailure(map, nodes, failed)
}
