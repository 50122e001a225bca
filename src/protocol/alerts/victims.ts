import { parsePrefix } from '../../base/text/net/ip.ts'
import { isInternet, type TrafficLoss } from './diagnosis.ts'

/**
 * Of the two ends of each loss, names the one at the fault, or else the one that has lost more paths. It is
 * never the Internet that is cut off.
 */
export function selectVictims(
  losses: readonly TrafficLoss[],
  isLocal: (node: string) => boolean = () => false,
): string[] {
  const paths = new Map<string, number>()
  for (const { from, to } of losses) {
    for (const node of from) paths.set(node, (paths.get(node) ?? 0) + to.length)
    for (const node of to) paths.set(node, (paths.get(node) ?? 0) + from.length)
  }
  const average = (nodes: readonly string[]) =>
    nodes.reduce((sum, node) => sum + paths.get(node)!, 0) / nodes.length
  const chooseEnd = ({ from, to, victims }: TrafficLoss) => {
    const bias = Number(from.every(isLocal)) - Number(to.every(isLocal)) || average(from) - average(to)
    return victims ?? (to.length === 0 || to.some(isInternet) || bias > 0 ? from : to)
  }
  return [...new Set(losses.flatMap(chooseEnd))]
}

/**
 * Sums up losses if the Internet is among them, and no two ends inside have lost each other.
 * @param gateways the addresses of the providers' routers, which are outside too
 */
export function toInternetLoss(
  losses: readonly TrafficLoss[],
  gateways: readonly string[],
): TrafficLoss | undefined {
  const senders = new Set(losses.flatMap(({ from, to }) => (to.some(isInternet) ? from : [])))
  const isInside = (name: string) => (senders.has(name) && !gateways.includes(name)) || !parsePrefix(name)
  if (senders.size === 0 || losses.some(({ from, to }) => from.some(isInside) && to.some(isInside)))
    return undefined
  const ends = [...new Set(losses.flatMap(({ from, to }) => [...from, ...to]))]
  return { from: ends.filter(isInside), to: ends.filter((name) => !isInside(name)) }
}
