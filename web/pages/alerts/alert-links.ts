import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { type ApiAlert, type ApiCondition, isAboutNode } from '../../../src/protocol/alerts/api-alerts.ts'

/** The change behind an alert precedes it by up to a poll of the agent and a round of checks. */
const LEAD_MS = 60_000
const MAX_LINKS_PER_KIND = 3

/** The check that examines what an event of each type reports. */
const CHECK_BY_EVENT_TYPE: Readonly<Record<string, string>> = {
  Link: 'interfaces',
  Port: 'interfaces',
  BgpSession: 'bgp',
  OSPF: 'ospf',
  BFD: 'bfd',
  EVPN: 'evpn',
  ClagSession: 'clag',
  Tunnel: 'tunnels',
  VRRP: 'vrrp',
  NTP: 'ntp',
  Temp: 'sensors',
  Fan: 'sensors',
  PSU: 'sensors',
  Cluster: 'cluster',
}

export interface AlertLink {
  readonly label: string
  readonly path: string
  readonly params: Readonly<Record<string, string>>
}

export function findConditionCheck({ source, name, scope }: ApiCondition): string | undefined {
  if (source === 'check') return name
  if (source !== 'event') return undefined
  return scope === 'node' ? 'agents' : CHECK_BY_EVENT_TYPE[name]
}

/** Returns a time at which the alert had begun. URLs have whole seconds, so it is rounded up. */
export const formatFiringTime = ({ since, firedAt }: ApiAlert): string =>
  formatIsoSeconds(1000 * Math.ceil(firedAt ?? since))

/** Returns the range from shortly before the fault until the alert fired. */
export function getOnsetRange(alert: ApiAlert): { readonly from: string; readonly to: string } {
  const start = 1000 * Math.min(alert.since, alert.cause?.time ?? alert.since)
  // Rounding up could give a time in the future, which the server rejects.
  const to = alert.firedAt === null ? 'now' : formatIsoSeconds(1000 * Math.floor(alert.firedAt))
  return { from: formatIsoSeconds(start - LEAD_MS), to }
}

/** Lists the pages that tell more about an alert, those of its most significant conditions first. */
export function listAlertLinks(alert: ApiAlert): AlertLink[] {
  const toCheckLink = (condition: ApiCondition): AlertLink[] => {
    const check = findConditionCheck(condition)
    return check === undefined ? [] : [{ label: `Check ${check}`, path: `/validation/${check}`, params: {} }]
  }
  const toNodeLink = (hostname: string, port: string | null): AlertLink => ({
    label: port === null ? `Node ${hostname}` : `Port ${hostname} ${port}`,
    path: '/node',
    params: { hostname, interface: port ?? '' },
  })
  const toTraceLink = ({ examplePath }: ApiCondition): AlertLink[] => {
    if (!examplePath) return []
    const { from, to, vrf } = examplePath
    const params = { ...examplePath, vrf: vrf === 'default' ? '' : vrf }
    return [{ label: `Trace ${from} to ${to}`, path: '/trace', params }]
  }
  const onNodes = alert.conditions.filter(isAboutNode)
  const checks = keepFirst(alert.conditions.flatMap(toCheckLink))
  if (onNodes.length === 0) return [{ label: 'Telemetry servers', path: '/cluster', params: {} }, ...checks]
  const center = alert.cause?.hostname ?? alert.hostname
  const ports = onNodes.filter((condition) => condition.interface !== null)
  return [
    ...checks,
    ...keepFirst([
      ...(ports.some(({ hostname }) => hostname === center) ? [] : [toNodeLink(center, null)]),
      ...ports
        .toSorted((a, b) => Number(b.hostname === center) - Number(a.hostname === center))
        .map((condition) => toNodeLink(condition.hostname, condition.interface)),
    ]),
    { label: 'Show on the map', path: '/topology', params: { alert: alert.id } },
    ...keepFirst(onNodes.flatMap(toTraceLink)),
    { label: 'Compare before and after', path: '/compare', params: getOnsetRange(alert) },
  ]
}

const keepFirst = (links: readonly AlertLink[]): AlertLink[] =>
  [...new Map(links.map((link) => [link.label, link])).values()].slice(0, MAX_LINKS_PER_KIND)
