import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import { Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import { getSourceHost } from '../../network/expectations/baseline-keys.ts'
import { listLostHosts, type PortHost } from '../../network/expectations/host-ports.ts'
import { nameLearnedFlow } from '../../network/expectations/intent/learned-flows.ts'
import { NodeAddresses } from '../../network/expectations/intent/node-addresses.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { limitFlowNames } from '../../protocol/alerts/diagnosis.ts'
import type { IntentRule } from '../../settings/intent/schema.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { listDistinct } from './stop-diagnosis.ts'

/** A learned flow or a rule that needs a host. */
interface Dependency {
  readonly host: PortHost
  readonly name: string
  /** The nodes and addresses at its other end. */
  readonly peers: readonly string[]
  /** Absent for a rule, which only its file can end. */
  readonly loss?: Loss
}

/**
 * Fails the ports that are down and lead to a host without an agent which a learned flow or a `reach` rule
 * names. The other tests leave such a host out, because most hosts may be switched off.
 */
export function createNeededHostsTest(declared: readonly IntentRule[]): CheckTest {
  const rules = declared.filter(({ kind }) => kind === 'reach')
  return {
    name: 'Needed Hosts',
    needs: [],
    selectRows: selectReachabilityRows,
    createEvaluator(snapshot) {
      const baseline = Baseline.of(snapshot.baseline)
      const flows = Map.groupBy(baseline.list('flow'), ([{ ip }]) => ip)
      const listFlows = (host: PortHost) =>
        (flows.get(host.ip) ?? []).flatMap(([key, { sources }]): Dependency | [] => {
          // A client in a tenant's VRF does not know of it.
          if (key.vrf !== host.vrf && key.vrf !== 'default') return []
          const peers = [...sources].map(getSourceHost)
          return { host, name: nameLearnedFlow(key), peers, loss: [key, sources] }
        })
      const dependencies = listLostHosts(snapshot, baseline)
        .filter(({ ip }) => !findPaths(snapshot).network.mayOwnAddress(ip))
        .flatMap((host) => [...listFlows(host), ...listRules(snapshot, rules, host)])
      const byNode = Map.groupBy(dependencies, ({ host }) => host.hostname)
      return (hostname) => {
        const byPort = Map.groupBy(byNode.get(hostname) ?? [], ({ host }) => host.interface)
        const findings = [...byPort.values()].map((own) => toFinding(snapshot, own))
        return { checked: findings.length, findings }
      }
    },
  }
}

export const neededHostsTest = createNeededHostsTest([])

/** A prefix names no host: it may be full of laptops. */
function listRules(snapshot: NetworkState, rules: readonly IntentRule[], host: PortHost): Dependency[] {
  const names = [host.ip, `${host.ip}/${host.ip.includes(':') ? 128 : 32}`, host.mac]
  const isNamed = (item: string) => names.includes(item)
  return rules.flatMap(({ name, sources, targets, vrf = host.vrf }) => {
    const others = targets.some(isNamed) ? sources : sources.some(isNamed) ? targets : undefined
    if (!others || (vrf !== host.vrf && vrf !== 'default')) return []
    const nodes = new NodeAddresses(snapshot, findPaths(snapshot).network)
    const peers = others.flatMap((item) => {
      const selected = nodes.selectNodes(item)
      return selected.length > 0 ? selected : item
    })
    return { host, name, peers }
  })
}

/** @param dependencies those of one port */
function toFinding(snapshot: NetworkState, dependencies: readonly Dependency[]): TestFinding {
  const port = dependencies[0]!.host
  const to = listDistinct(dependencies.map(({ host }) => host.ip))
  const from = listDistinct(dependencies.flatMap(({ peers }) => peers))
  const flows = listDistinct(dependencies.map(({ name }) => name))
  const losses = dependencies.flatMap(({ loss }) => (loss ? [loss] : []))
  const [link] = snapshot.findRows(linkTable, port.hostname, 'interface', port.interface)
  const loss = { from, to, victims: to }
  return {
    verdict: 'failed',
    about: {
      pairs: String(dependencies.reduce((sum, { peers }) => sum + peers.length, 0)),
      example: `${from[0]} to ${to[0]}`,
      ...(losses.length > 0 && { lossId: formatLossId(formatPort(port), losses) }),
    },
    reason: `${formatPort(port)} is down, which cuts off ${formatShortList(to)}, needed by ${formatShortList(flows)}`,
    since: link!.agentTime,
    listLosses: () => losses,
    listPairs: () => dependencies.map(({ name, peers }) => [name, peers]),
    listParts: () => [
      {
        subject: port.interface,
        interface: port.interface,
        diagnosis: { kind: 'link-down', loss, flows: limitFlowNames(flows) },
      },
    ],
  }
}
