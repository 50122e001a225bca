import { containsSubnet, isPrivate, parsePrefix } from '../../base/text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { AgentlessEndpoint } from './agentless-endpoints.ts'
import { getExampleAddress } from './route-paths.ts'

/**
 * Returns the longest outside prefix around a part that a rule names: 0.0.0.0/0 for 198.51.100.7. It is
 * undefined if the part is not outside.
 */
export function findOutsidePrefix(
  network: ForwardingView,
  endpoints: readonly AgentlessEndpoint[],
  text: string,
): AgentlessEndpoint | undefined {
  const part = parsePrefix(text)!
  const toPrefix = ({ name }: AgentlessEndpoint) => parsePrefix(name!)!
  const [whole] = endpoints
    .filter((one) => one.key.kind === 'outside' && containsSubnet(toPrefix(one), part))
    .sort((a, b) => toPrefix(b).length - toPrefix(a).length)
  // The Internet has no private address, and an exit may well filter those.
  if (!whole || (isPrivate(text) && !isPrivate(whole.ip))) return undefined
  return network.listSubnetPorts(getExampleAddress(part))?.length ? undefined : whole
}
