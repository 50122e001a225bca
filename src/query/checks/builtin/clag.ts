import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { FieldValue, Row, Table } from '../../../tables/core/table.ts'
import { osTable } from '../../../tables/host/inventory.ts'
import { clagTable as table } from '../../../tables/l2/clag.ts'
import { stpTable } from '../../../tables/l2/stp.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { isRangeCovered } from '../../../text/parse/ranges.ts'
import { fewOf, notShared } from '../engine/consistency.ts'
import { type Check, judgeRows, type Test } from '../engine/types.ts'

const about = (row: Row) => ({ peer: String(row.peer ?? '-'), sysMac: String(row.sysMac) })

const textsIn = (value: FieldValue | undefined) => (Array.isArray(value) ? value.map(String) : [])

/** A test of the one row that a switch of a pair has. @param wrong what is wrong; undefined: nothing */
function test(name: string, wrong: (row: Row) => string | undefined): Test {
  return {
    name,
    needs: [table],
    judge: (evidence) => (hostname) =>
      judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
        const reason = wrong(row)
        return reason === undefined ? undefined : { verdict: 'failed', about: about(row), reason }
      }),
  }
}

/** A switch of a pair, as it tells of itself. */
interface Switch {
  readonly pair: Row | undefined
  /** An interface, by its name. */
  called(name: string): Row | undefined
  /** Interfaces of one type. */
  ofType(type: string): readonly Row[]
  /** What it has in one of the other tables that are compared. */
  of(table: Table): readonly Row[]
}

/**
 * A test that both switches of a pair have something alike: who is behind them does not know to which of the
 * two a packet comes.
 */
function alike(
  name: string,
  differences: (own: Switch, peer: Switch) => readonly string[],
  also: readonly Table[] = [],
): Test {
  const needs = [table, linkTable, ...also]
  return {
    name,
    needs,
    judge(evidence) {
      const switchOf = (hostname: string): Switch => {
        const links = (field: string, value: string) =>
          evidence.rowsWith(linkTable, hostname, field, value).map(({ row }) => row)
        return {
          pair: evidence.rows(table, hostname)?.[0]?.row,
          called: (one) => links('interface', one)[0],
          ofType: (type) => links('type', type),
          of: (other) => (evidence.rows(other, hostname) ?? []).map(({ row }) => row),
        }
      }
      return (hostname) =>
        // It is of one pair, whatever a host may tell.
        judgeRows((evidence.rows(table, hostname) ?? []).slice(0, 1), ({ row }) => {
          const unknown = (reason: string) => ({ verdict: 'unknown', about: about(row), reason }) as const
          const peer = evidence.hostCalled(String(row.peer))
          if (peer === undefined) return unknown(`${row.peer ?? 'the peer'} has no agent`)
          const missing = needs.find((one) => !evidence.rows(one, peer))
          if (missing) return unknown(`${peer}: ${evidence.whyUnknown(missing, peer)}`)
          const found = differences(switchOf(hostname), switchOf(peer))
          return found.length === 0
            ? undefined
            : { verdict: 'failed', about: about(row), reason: fewOf(found) }
        })
    },
  }
}

/** In which of these fields two rows differ: `bond1: MTU mismatch (9216, 1500)`, that of this end first. */
function mismatches(
  what: string,
  own: Row,
  peer: Row,
  fields: readonly (readonly [word: string, field: string])[],
): string[] {
  const told = (value: FieldValue | undefined) => textsIn(value).join(' ') || String(value ?? '') || 'none'
  return fields.flatMap(([word, field]) => {
    const [ours, theirs] = [told(own[field]), told(peer[field])]
    return ours === theirs ? [] : [`${what}${word} mismatch (${ours}, ${theirs})`]
  })
}

/** The interfaces of VLANs of a bridge, by the VLAN. */
function gatewaysOf({ ofType, called }: Switch): ReadonlyMap<string, Row> {
  const own = ofType('vlan').filter(({ parent }) => called(String(parent))?.type === 'bridge')
  return new Map(own.map((row) => [String(textsIn(row.vlans)[0]), row]))
}

/** The spanning tree of the bridge that has the peerlink; undefined: there is none. */
function treeOf({ pair, called, of }: Switch): Row | undefined {
  const peerlink = called(String(pair?.peerInterface))
  const own = peerlink?.type === 'vlan' ? called(String(peerlink.parent)) : peerlink
  return of(stpTable).find(({ bridge }) => bridge === own?.master)
}

export const clag: Check = {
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
    test('Peering', ({ state }) => (state === 'up' ? undefined : 'the peer is not alive')),
    test('Backup IP', ({ backup, backupIp }) => {
      if (backup === null) return 'no backup IP is configured'
      return backup === 'up' ? undefined : `the backup IP ${backupIp} is not reached`
    }),
    test('Bonds', ({ down }) =>
      Array.isArray(down) && down.length > 0 ? `kept down: ${down.join(', ')}` : undefined),
    notShared({ name: 'System MAC', table, of: ({ sysMac }) => String(sysMac), most: 2, about }),
    {
      // What comes for a bond whose own link is down goes by the peer.
      name: 'Peerlink VLANs',
      needs: [table, linkTable],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          const called = (name: FieldValue | undefined) =>
            evidence.rowsWith(linkTable, hostname, 'interface', name)[0]?.row
          const own = called(row.peerInterface)
          const carried = textsIn((own?.type === 'vlan' ? called(own.parent) : own)?.vlans)
          const lacking = textsIn(row.dual).filter((bond) =>
            textsIn(called(bond)?.vlans).some((range) => !isRangeCovered(range, carried)),
          )
          if (carried.length === 0 || lacking.length === 0) return undefined
          const reason = `${row.peerInterface} lacks VLANs of ${fewOf(lacking)}`
          return { verdict: 'failed', about: about(row), reason }
        }),
    },
    alike('Anycast Address', (own, peer) =>
      own.pair && peer.pair ? mismatches('', own.pair, peer.pair, [['Anycast address', 'anycastIp']]) : [],
    ),
    // Which belong together clagd does not say: those of one name.
    alike('Dual Bonds', (own, peer) =>
      textsIn(own.pair?.dual).flatMap((name) => {
        const [ours, theirs] = [own.called(name), peer.called(name)]
        const fields = [
          ['MTU', 'mtu'],
          ['VLANs', 'vlans'],
          ['PVID', 'pvid'],
        ] as const
        return ours && theirs ? mismatches(`${name}: `, ours, theirs, fields) : []
      }),
    ),
    alike('VLAN Interfaces', (own, peer) => {
      const others = gatewaysOf(peer)
      return [...gatewaysOf(own)].flatMap(([vlan, ours]) => {
        const theirs = others.get(vlan)
        const fields = [
          ['MTU', 'mtu'],
          ['VRF', 'vrf'],
        ] as const
        return theirs
          ? mismatches(`${ours.interface}: `, ours, theirs, fields)
          : [`the peer has no interface for VLAN ${vlan}`]
      })
    }),
    alike(
      'Spanning Tree',
      (own, peer) => {
        const [ours, theirs] = [treeOf(own), treeOf(peer)]
        if (!ours || !theirs)
          return ours || theirs ? [`only ${ours ? 'this switch' : 'the peer'} has a spanning tree`] : []
        // For the others in it both are one bridge. mstpd may not say how its tree is.
        const fields = [
          ['STP protocol', 'protocol'],
          ['Bridge ID', 'bridgeId'],
          ['Root bridge', 'rootId'],
        ] as const
        const known = fields.filter(([, field]) => ours[field] !== null && theirs[field] !== null)
        return mismatches('', ours, theirs, known)
      },
      [stpTable],
    ),
    alike(
      'Release',
      (own, peer) => {
        const [ours, theirs] = [own.of(osTable)[0], peer.of(osTable)[0]]
        return ours && theirs ? mismatches('', ours, theirs, [['Release', 'version']]) : []
      },
      [osTable],
    ),
    test('Singly Attached Bonds', ({ single }) =>
      textsIn(single).length > 0 ? `on this switch alone: ${fewOf(textsIn(single))}` : undefined),
  ],
}
