import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { FieldValue, Row, Table } from '../../../tables/core/table.ts'
import { osTable } from '../../../tables/host/inventory.ts'
import { clagTable as table } from '../../../tables/l2/clag.ts'
import { stpTable } from '../../../tables/l2/stp.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { isRangeCovered } from '../../../text/parse/ranges.ts'
import { createUniquenessTest, formatShortList } from '../engine/consistency.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'

const toSubject = (row: Row) => ({ peer: String(row.peer ?? '-'), sysMac: String(row.sysMac) })

const toStrings = (value: FieldValue | undefined) => (Array.isArray(value) ? value.map(String) : [])

/** Creates a test of a switch's clag row. */
function createRowTest(name: string, findProblem: (row: Row) => string | undefined): CheckTest {
  return {
    name,
    needs: [table],
    createEvaluator: (snapshot) => (hostname) =>
      evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
        const reason = findProblem(row)
        return reason === undefined ? undefined : { verdict: 'failed', about: toSubject(row), reason }
      }),
  }
}

/** The state that one switch of an MLAG pair reports. */
interface MlagSwitch {
  readonly pair: Row | undefined
  findLink(name: string): Row | undefined
  listLinks(type: string): readonly Row[]
  listRows(table: Table): readonly Row[]
}

/**
 * Creates a test that both switches of a pair agree. Attached hosts cannot choose which of the two receives a
 * packet.
 */
function createPeerComparisonTest(
  name: string,
  findDifferences: (self: MlagSwitch, peer: MlagSwitch) => readonly string[],
  extraTables: readonly Table[] = [],
): CheckTest {
  const needs = [table, linkTable, ...extraTables]
  return {
    name,
    needs,
    createEvaluator(snapshot) {
      const toSwitch = (hostname: string): MlagSwitch => {
        const findLinks = (field: string, value: string) =>
          snapshot.findRows(linkTable, hostname, field, value).map(({ row }) => row)
        return {
          pair: snapshot.rows(table, hostname)?.[0]?.row,
          findLink: (item) => findLinks('interface', item)[0],
          listLinks: (type) => findLinks('type', type),
          listRows: (other) => (snapshot.rows(other, hostname) ?? []).map(({ row }) => row),
        }
      }
      return (hostname) =>
        // A switch belongs to one pair, however many rows it reports.
        evaluateRows((snapshot.rows(table, hostname) ?? []).slice(0, 1), ({ row }) => {
          const unknown = (reason: string) => ({ verdict: 'unknown', about: toSubject(row), reason }) as const
          const peer = snapshot.resolveHost(String(row.peer))
          if (peer === undefined) return unknown(`${row.peer ?? 'the peer'} has no agent`)
          const missing = needs.find((item) => !snapshot.rows(item, peer))
          if (missing) return unknown(`${peer}: ${snapshot.explainUnknown(missing, peer)}`)
          const differences = findDifferences(toSwitch(hostname), toSwitch(peer))
          return differences.length === 0
            ? undefined
            : { verdict: 'failed', about: toSubject(row), reason: formatShortList(differences) }
        })
    },
  }
}

/** Lists differing fields as `bond1: MTU mismatch (9216, 1500)`, with the local value first. */
function findMismatches(
  prefix: string,
  self: Row,
  peer: Row,
  fields: readonly (readonly [word: string, field: string])[],
): string[] {
  const format = (value: FieldValue | undefined) =>
    toStrings(value).join(' ') || String(value ?? '') || 'none'
  return fields.flatMap(([label, field]) => {
    const [local, remote] = [format(self[field]), format(peer[field])]
    return local === remote ? [] : [`${prefix}${label} mismatch (${local}, ${remote})`]
  })
}

/** Returns the VLAN interfaces on bridges, keyed by VLAN. */
function indexSvis({ listLinks, findLink }: MlagSwitch): ReadonlyMap<string, Row> {
  const svis = listLinks('vlan').filter(({ parent }) => findLink(String(parent))?.type === 'bridge')
  return new Map(svis.map((row) => [String(toStrings(row.vlans)[0]), row]))
}

/** Returns the STP row of the bridge that contains the peerlink. */
function findSpanningTree({ pair, findLink, listRows }: MlagSwitch): Row | undefined {
  const peerlink = findLink(String(pair?.peerInterface))
  const port = peerlink?.type === 'vlan' ? findLink(String(peerlink.parent)) : peerlink
  return listRows(stpTable).find(({ bridge }) => bridge === port?.master)
}

export const clagCheck: CheckDefinition = {
  line: checkSpecs.clag,
  reads: [table, linkTable, stpTable, osTable],
  columns: [
    ['Peer', 'peer'],
    ['SysMac', 'sysMac'],
  ],
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'things'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  tests: [
    createRowTest('Peering', ({ state }) => (state === 'up' ? undefined : 'the peer is not alive')),
    createRowTest('Backup IP', ({ backup, backupIp }) => {
      if (backup === null) return 'no backup IP is configured'
      return backup === 'up' ? undefined : `backup IP ${backupIp} is unreachable`
    }),
    createRowTest('Bonds', ({ down }) =>
      Array.isArray(down) && down.length > 0 ? `held down by clagd: ${down.join(', ')}` : undefined,
    ),
    createUniquenessTest({
      name: 'System MAC',
      table,
      toKey: ({ sysMac }) => String(sysMac),
      maxOwners: 2,
      toSubject,
    }),
    {
      // When a bond's local link is down, its traffic crosses the peerlink.
      name: 'Peerlink VLANs',
      needs: [table, linkTable],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          const findLink = (name: FieldValue | undefined) =>
            snapshot.findRows(linkTable, hostname, 'interface', name)[0]?.row
          const self = findLink(row.peerInterface)
          const carried = toStrings((self?.type === 'vlan' ? findLink(self.parent) : self)?.vlans)
          const affectedBonds = toStrings(row.dual).filter((bond) =>
            toStrings(findLink(bond)?.vlans).some((range) => !isRangeCovered(range, carried)),
          )
          if (carried.length === 0 || affectedBonds.length === 0) return undefined
          const reason = `${row.peerInterface} does not carry all VLANs of ${formatShortList(affectedBonds)}`
          return { verdict: 'failed', about: toSubject(row), reason }
        }),
    },
    createPeerComparisonTest('Anycast Address', (self, peer) =>
      self.pair && peer.pair
        ? findMismatches('', self.pair, peer.pair, [['Anycast address', 'anycastIp']])
        : [],
    ),
    // clagd does not report which bonds form a pair, so they are matched by name.
    createPeerComparisonTest('Dual Bonds', (self, peer) =>
      toStrings(self.pair?.dual).flatMap((name) => {
        const [local, remote] = [self.findLink(name), peer.findLink(name)]
        const fields = [
          ['MTU', 'mtu'],
          ['VLANs', 'vlans'],
          ['PVID', 'pvid'],
        ] as const
        return local && remote ? findMismatches(`${name}: `, local, remote, fields) : []
      }),
    ),
    createPeerComparisonTest('VLAN Interfaces', (self, peer) => {
      const peerSvis = indexSvis(peer)
      return [...indexSvis(self)].flatMap(([vlan, local]) => {
        const remote = peerSvis.get(vlan)
        const fields = [
          ['MTU', 'mtu'],
          ['VRF', 'vrf'],
        ] as const
        return remote
          ? findMismatches(`${local.interface}: `, local, remote, fields)
          : [`the peer has no interface for VLAN ${vlan}`]
      })
    }),
    createPeerComparisonTest(
      'Spanning Tree',
      (self, peer) => {
        const [local, remote] = [findSpanningTree(self), findSpanningTree(peer)]
        if (!local || !remote)
          return local || remote ? [`only ${local ? 'this switch' : 'the peer'} has a spanning tree`] : []
        // The pair must appear as one bridge. Fields that mstpd does not report are skipped.
        const fields = [
          ['STP protocol', 'protocol'],
          ['Bridge ID', 'bridgeId'],
          ['Root bridge', 'rootId'],
        ] as const
        const reported = fields.filter(([, field]) => local[field] !== null && remote[field] !== null)
        return findMismatches('', local, remote, reported)
      },
      [stpTable],
    ),
    createPeerComparisonTest(
      'Release',
      (self, peer) => {
        const [local, remote] = [self.listRows(osTable)[0], peer.listRows(osTable)[0]]
        return local && remote ? findMismatches('', local, remote, [['Release', 'version']]) : []
      },
      [osTable],
    ),
    createRowTest('Singly Attached Bonds', ({ single }) =>
      toStrings(single).length > 0 ? `singly attached: ${formatShortList(toStrings(single))}` : undefined,
    ),
  ],
}
