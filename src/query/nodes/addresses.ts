import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { ADDRESS_USES, type NodeAddress } from '../../protocol/query/node-records.ts'
import type { MissingRowsCallback, StoreReader } from '../../protocol/read-model.ts'
import { addressTable } from '../../tables/l3/address.ts'

const MAX_ADDRESSES = 4
const MAX_FIELD_CHARS = 64
const LOOPBACK_INTERFACE = /^(lo|lo\d+(\.\d+)?|loopback\s?\d+)$/i
const LOCAL_ADDRESS = /^(fe80:|169\.254\.|127\.|::1\/)/i

function classifyInterface(name: string): NodeAddress['use'] {
  return isManagementPort(name) ? 'management' : LOOPBACK_INTERFACE.test(name) ? 'loopback' : 'other'
}

const isIpv6 = ({ address }: NodeAddress) => address.includes(':')

const compareAddresses = (a: NodeAddress, b: NodeAddress): number =>
  Number(isIpv6(a)) - Number(isIpv6(b)) ||
  ADDRESS_USES.indexOf(a.use) - ADDRESS_USES.indexOf(b.use) ||
  naturalCompare(`${a.interface} ${a.address}`, `${b.interface} ${b.address}`)

/**
 * Reads each host's management and loopback addresses. A host without a loopback address, such as a server,
 * is known by its other ones. A router may have thousands of those, which are not parsed.
 */
export async function readMainAddresses(
  store: StoreReader,
  hostnames: readonly string[],
  onMissing: MissingRowsCallback,
): Promise<ReadonlyMap<string, readonly NodeAddress[]>> {
  const byHost = new Map<string, NodeAddress[]>()
  const routers = new Set<string>()
  const collect = async (hosts: readonly string[], uses: readonly NodeAddress['use'][]) => {
    // A key is the address and the interface.
    const isWanted = (key: string) =>
      !LOCAL_ADDRESS.test(key) && uses.includes(classifyInterface(key.slice(key.indexOf(' ') + 1)))
    for await (const { hostname, rows } of store.scan([addressTable.name], hosts, { isWanted, onMissing })) {
      const found = rows.map(({ row }) => ({
        address: truncatePrintable(String(row.address).split('/')[0]!, MAX_FIELD_CHARS),
        interface: truncatePrintable(String(row.interface), MAX_FIELD_CHARS),
        use: classifyInterface(String(row.interface)),
      }))
      if (found.some(({ use }) => use === 'loopback')) routers.add(hostname)
      const all = [...(byHost.get(hostname) ?? []), ...found]
      byHost.set(hostname, all.sort(compareAddresses).slice(0, MAX_ADDRESSES))
    }
  }
  await collect(hostnames, ['management', 'loopback'])
  await collect(
    hostnames.filter((hostname) => !routers.has(hostname)),
    ['other'],
  )
  return byHost
}
