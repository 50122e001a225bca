import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { FieldValue, StoredRow } from '../../../tables/core/table.ts'
import { clagTable } from '../../../tables/l2/clag.ts'
import { addressTable as table } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import type { Evidence } from '../engine/snapshot.ts'
import { type Check, judgeRows, type Test } from '../engine/types.ts'

/** The address without its prefix length, which may differ. */
const bareAddress = ({ row }: StoredRow) => String(row.address).split('/')[0]!

/** What means something on one link only, as on each peer link; or behind the NAT of Docker or libvirt. */
const isLocal = ({ row }: StoredRow) =>
  /^(fe80:|169\.254\.)/.test(String(row.address)) ||
  /^(docker0|docker_gwbridge|br-[\da-f]{12}|virbr\d+)$/.test(String(row.interface))

const TUNNEL = 'tunnel'

/**
 * What several nodes have on purpose: an anycast address. That of a gateway is on an interface with the same
 * MAC address everywhere, that of a pair's tunnels is the local end of them.
 */
function sharing(evidence: Evidence, stored: StoredRow): string | undefined {
  const linksWith = (field: string, value: FieldValue | undefined) =>
    evidence.rowsWith(linkTable, stored.hostname, field, value)
  if (linksWith('vtep', bareAddress(stored)).length > 0) return TUNNEL
  const macAddress = linksWith('interface', stored.row.interface)[0]?.row.macAddress
  return typeof macAddress === 'string' ? macAddress : undefined
}

/** Whether two are known to be no pair. Without clagd, something else may make them one. */
function isNoPair(evidence: Evidence, ...hostnames: [string, string]): boolean {
  const [one, other] = hostnames.map((hostname) => evidence.rows(clagTable, hostname)?.[0]?.row.sysMac)
  return one !== undefined && other !== undefined && one !== other
}

interface Owner {
  readonly stored: StoredRow
  readonly shared: string | undefined
}

/**
 * Adds an owner of an address, host after host. Of one host two are enough that share it in different ways:
 * whoever else has the address finds one that differs. Any host may say ten thousand times that it has it.
 */
function add(owners: Owner[], own: Owner): void {
  const isSame = (other: Owner | undefined) => other?.stored.hostname === own.stored.hostname
  const [before, last] = [owners.at(-2), owners.at(-1)]
  if (isSame(last) && (isSame(before) || last!.shared === own.shared)) return
  owners.push(own)
}

function test(name: string, isOfVersion: (address: string) => boolean): Test {
  return {
    name,
    needs: [table, linkTable],
    judge(evidence) {
      const owners = new Map<string, Owner[]>()
      const keyOf = (stored: StoredRow) => `${stored.row.vrf} ${bareAddress(stored)}`
      const judged = (hostname: string) =>
        (evidence.rows(table, hostname) ?? []).filter(
          (stored) => isOfVersion(bareAddress(stored)) && !isLocal(stored),
        )
      for (const stored of evidence.hostnames.flatMap(judged)) {
        const known = owners.get(keyOf(stored)) ?? []
        owners.set(keyOf(stored), known)
        add(known, { stored, shared: sharing(evidence, stored) })
      }
      return (hostname) =>
        judgeRows(judged(hostname), (stored) => {
          const shared = sharing(evidence, stored)
          const isMeant = ({ stored: { hostname: there }, shared: how }: Owner) =>
            there === hostname ||
            (how !== undefined && how === shared && !(how === TUNNEL && isNoPair(evidence, hostname, there)))
          const other = owners.get(keyOf(stored))?.find((one) => !isMeant(one))?.stored
          if (!other) return undefined
          const { address, vrf, interface: on } = stored.row
          return {
            verdict: 'failed',
            about: { address: String(address), vrf: String(vrf), interface: String(on) },
            reason: `${other.hostname} has it too, on ${other.row.interface}`,
          }
        })
    },
  }
}

export const addresses: Check = {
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
  apart: true,
  tests: [
    test('IPv4 Duplicate Address', (address) => !address.includes(':')),
    test('IPv6 Duplicate Address', (address) => address.includes(':')),
  ],
}
