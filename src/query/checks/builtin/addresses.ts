import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { FieldValue, StoredRow } from '../../../tables/core/table.ts'
import { clagTable } from '../../../tables/l2/clag.ts'
import { addressTable as table } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'

/** Strips the prefix length, which may differ between duplicates. */
const toBareAddress = ({ row }: StoredRow) => String(row.address).split('/')[0]!

/** Link-local addresses, and those behind Docker or libvirt NAT, may legitimately repeat. */
const isLocallyScoped = ({ row }: StoredRow) =>
  /^(fe80:|169\.254\.)/.test(String(row.address)) ||
  /^(docker0|docker_gwbridge|br-[\da-f]{12}|virbr\d+)$/.test(String(row.interface))

const TUNNEL = 'tunnel'

/**
 * Returns a key that intentional duplicates share. An anycast gateway has the same MAC address on every node,
 * and an MLAG pair's anycast VTEP address is the local end of its tunnels.
 */
function findAnycastKey(snapshot: CheckSnapshot, stored: StoredRow): string | undefined {
  const findLinks = (field: string, value: FieldValue | undefined) =>
    snapshot.findRows(linkTable, stored.hostname, field, value)
  if (findLinks('vtep', toBareAddress(stored)).length > 0) return TUNNEL
  const macAddress = findLinks('interface', stored.row.interface)[0]?.row.macAddress
  return typeof macAddress === 'string' ? macAddress : undefined
}

/** True only if clagd reports different pairs. Without clagd, another mechanism may pair the nodes. */
function areKnownNonPeers(snapshot: CheckSnapshot, ...hostnames: [string, string]): boolean {
  const [first, second] = hostnames.map((hostname) => snapshot.rows(clagTable, hostname)?.[0]?.row.sysMac)
  return first !== undefined && second !== undefined && first !== second
}

interface Owner {
  readonly stored: StoredRow
  readonly anycastKey: string | undefined
}

/**
 * Adds an owner; calls must be grouped by host. Two entries with different anycast keys are enough per host,
 * since any other owner conflicts with one of them. This bounds the list if a host repeats an address 10,000
 * times.
 */
function addOwner(owners: Owner[], owner: Owner): void {
  const isSameHost = (other: Owner | undefined) => other?.stored.hostname === owner.stored.hostname
  const [previous, last] = [owners.at(-2), owners.at(-1)]
  if (isSameHost(last) && (isSameHost(previous) || last!.anycastKey === owner.anycastKey)) return
  owners.push(owner)
}

function createDuplicateTest(name: string, isOfVersion: (address: string) => boolean): CheckTest {
  return {
    name,
    needs: [table, linkTable],
    createEvaluator(snapshot) {
      const owners = new Map<string, Owner[]>()
      const toKey = (stored: StoredRow) => `${stored.row.vrf} ${toBareAddress(stored)}`
      const listAddresses = (hostname: string) =>
        (snapshot.rows(table, hostname) ?? []).filter(
          (stored) => isOfVersion(toBareAddress(stored)) && !isLocallyScoped(stored),
        )
      for (const stored of snapshot.hostnames.flatMap(listAddresses)) {
        const addressOwners = owners.get(toKey(stored)) ?? []
        owners.set(toKey(stored), addressOwners)
        addOwner(addressOwners, { stored, anycastKey: findAnycastKey(snapshot, stored) })
      }
      return (hostname) =>
        evaluateRows(listAddresses(hostname), (stored) => {
          const anycastKey = findAnycastKey(snapshot, stored)
          const isIntentional = ({ stored: { hostname: ownerHost }, anycastKey: ownerKey }: Owner) =>
            ownerHost === hostname ||
            (ownerKey !== undefined &&
              ownerKey === anycastKey &&
              !(ownerKey === TUNNEL && areKnownNonPeers(snapshot, hostname, ownerHost)))
          const other = owners.get(toKey(stored))?.find((owner) => !isIntentional(owner))?.stored
          if (!other) return undefined
          const { address, vrf, interface: interfaceName } = stored.row
          return {
            verdict: 'failed',
            about: { address: String(address), vrf: String(vrf), interface: String(interfaceName) },
            reason: `duplicate address: also on ${other.hostname} ${other.row.interface}`,
          }
        })
    },
  }
}

export const addressesCheck: CheckDefinition = {
  line: checkSpecs.addresses,
  reads: [table, linkTable, clagTable],
  columns: [
    ['Address', 'address'],
    ['VRF', 'vrf'],
    ['Interface', 'interface'],
  ],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Checked Addresses', 'checkedAddressCount', 'things'],
    ['Failed Addresses', 'failedAddressCount', 'failedThings'],
  ],
  hasDisjointTests: true,
  tests: [
    createDuplicateTest('IPv4 Duplicate Address', (address) => !address.includes(':')),
    createDuplicateTest('IPv6 Duplicate Address', (address) => address.includes(':')),
  ],
}
