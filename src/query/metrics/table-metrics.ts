import type { Row, StoredRow, Table } from '../../tables/core/table.ts'
import { ntpTable } from '../../tables/host/ntp.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import { servicesTable } from '../../tables/host/services.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bfdTable } from '../../tables/routing/bfd.ts'
import { BGP_STATE_SHUT_DOWN, bgpDetailsTable, bgpPrefixesTable, bgpTable } from '../../tables/routing/bgp.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import {
  type Collector,
  defineCounter,
  defineGauge,
  divide,
  type MetricDefinition,
  type MetricSet,
} from './metric-set.ts'

type HostRow = Pick<StoredRow, 'hostname' | 'row'>

/** Metrics that come from the rows of one table. Any field may be missing or of the wrong type. */
export interface TableMetricSet extends MetricSet<HostRow> {
  readonly collector: Collector
  readonly table: Table
  /** Splits a row that lists several objects into one row each. */
  readonly expand?: (row: Row) => Row[]
}

/** @param fields the field that holds each label */
function defineSet(
  collector: Collector,
  table: Table,
  fields: Readonly<Record<string, string>>,
  metrics: readonly MetricDefinition<HostRow>[],
  expand?: TableMetricSet['expand'],
): TableMetricSet {
  const labels = Object.entries(fields).map(([label, field]) => [label, ({ row }: HostRow) => row[field]])
  return {
    collector,
    table,
    metrics,
    ...(expand && { expand }),
    labels: { hostname: ({ hostname }) => hostname, ...Object.fromEntries(labels) },
  }
}

const toList = (value: unknown): readonly string[] => (Array.isArray(value) ? value : [])
const countItems = (value: unknown) => (Array.isArray(value) ? value.length : undefined)

const INTERFACE = { interface: 'interface' }
const BGP_SESSION = { vrf: 'vrf', peer: 'peerName' }
const OSPF_INTERFACE = { interface: 'interface', daemon: 'daemon' }

const interfaceSets = [
  defineSet('interfaces', linkTable, INTERFACE, [
    defineGauge('interface_up', 'Whether the operational state is up.', ({ row }) => row.state === 'up'),
    defineGauge(
      'interface_enabled',
      'Whether the interface is administratively up.',
      ({ row }) => row.adminState !== 'down',
    ),
    defineGauge('interface_mtu_bytes', 'MTU of the interface.', ({ row }) => row.mtu),
  ]),
  defineSet('interfaces', linkTable, { ...INTERFACE, type: 'type', vrf: 'vrf', master: 'master' }, [
    defineGauge('interface_info', 'Always 1; the labels describe the interface.', () => 1),
  ]),
  defineSet(
    'interfaces',
    lldpTable,
    { ...INTERFACE, peer_hostname: 'peerHostname', peer_interface: 'peerInterface' },
    [defineGauge('lldp_neighbor_info', 'Always 1; the labels name an LLDP neighbor.', () => 1)],
  ),
]

const bgpSets = [
  defineSet('protocols', bgpTable, BGP_SESSION, [
    defineGauge(
      'bgp_session_up',
      'Whether the BGP session is established.',
      ({ row }) => row.state === 'established',
    ),
    defineGauge(
      'bgp_session_enabled',
      'Whether the BGP session is not administratively shut down.',
      ({ row }) => row.state !== BGP_STATE_SHUT_DOWN,
    ),
  ]),
  defineSet(
    'protocols',
    bgpTable,
    { ...BGP_SESSION, peer_hostname: 'peerHostname', asn: 'asn', peer_asn: 'peerAsn' },
    [defineGauge('bgp_session_info', 'Always 1; the labels describe the BGP session.', () => 1)],
  ),
  defineSet('protocols', bgpDetailsTable, BGP_SESSION, [
    defineCounter(
      'bgp_session_drops_total',
      'Total number of times that the established BGP session went down.',
      ({ row }) => row.timesDropped,
    ),
  ]),
  defineSet(
    'protocols',
    bgpPrefixesTable,
    { ...BGP_SESSION, family: 'family' },
    [
      defineGauge(
        'bgp_received_prefixes',
        'Number of prefixes accepted from the peer.',
        ({ row }) => row.count,
      ),
    ],
    (row) =>
      toList(row.prefixes).flatMap((text) => {
        const [, family, count] = /^(\w+): ?(\d+)$/.exec(text) ?? []
        return family ? { ...row, family, count: Number(count) } : []
      }),
  ),
]

const otherProtocolSets = [
  defineSet('protocols', ospfTable, OSPF_INTERFACE, [
    defineGauge(
      'ospf_interface_full_neighbors',
      'Number of OSPF neighbors in the state Full.',
      ({ row }) => toList(row.neighborStates).filter((state) => state === 'Full').length,
    ),
    defineGauge('ospf_interface_passive', 'Whether the OSPF interface is passive.', ({ row }) => row.passive),
  ]),
  defineSet(
    'protocols',
    ospfTable,
    { ...OSPF_INTERFACE, peer: 'peer' },
    [
      defineGauge(
        'ospf_neighbor_up',
        'Whether the OSPF neighbor is Full, or 2-Way, as routers other than the DR and BDR remain.',
        ({ row }) => row.state === 'Full' || row.state === '2-Way',
      ),
    ],
    (row) =>
      toList(row.neighbors).map((peer, i) => ({
        ...row,
        peer,
        state: toList(row.neighborStates)[i] ?? null,
      })),
  ),
  defineSet(
    'protocols',
    bfdTable,
    { vrf: 'vrf', ...INTERFACE, local_address: 'localAddress', peer: 'peer', multihop: 'multihop' },
    [
      defineGauge('bfd_session_up', 'Whether the BFD session is up.', ({ row }) => row.state === 'up'),
      defineGauge(
        'bfd_session_enabled',
        'Whether the BFD session is not administratively shut down.',
        ({ row }) => row.state !== 'shutdown',
      ),
    ],
  ),
  defineSet('protocols', clagTable, { system_mac: 'sysMac' }, [
    defineGauge('mlag_peer_up', 'Whether the MLAG peer is alive.', ({ row }) => row.state === 'up'),
    defineGauge(
      'mlag_backup_up',
      'Whether the MLAG backup IP is reachable; omitted if none is configured.',
      ({ row }) => (row.backup == null ? undefined : row.backup === 'up'),
    ),
    defineGauge('mlag_dual_bonds', 'Number of bonds and VNIs that are up on both switches.', ({ row }) =>
      countItems(row.dual),
    ),
    defineGauge('mlag_single_bonds', 'Number of bonds and VNIs that are up on this switch only.', ({ row }) =>
      countItems(row.single),
    ),
    defineGauge('mlag_down_bonds', 'Number of bonds and VNIs that clagd holds down.', ({ row }) =>
      countItems(row.down),
    ),
  ]),
  defineSet('protocols', evpnTable, { daemon: 'daemon', vni: 'vni' }, [
    defineGauge(
      'evpn_vni_up',
      'Whether the kernel has an interface for the VNI, and zebra does not report it as down.',
      ({ row }) => row.inKernel === true && row.state !== 'down',
    ),
    defineGauge('evpn_remote_vteps', 'Number of remote VTEPs of the VNI.', ({ row }) =>
      countItems(row.remoteVteps),
    ),
    defineGauge(
      'evpn_duplicate_addresses',
      'Number of duplicate MAC and IP addresses in the VNI.',
      ({ row }) => countItems(row.duplicates),
    ),
  ]),
]

const healthSets = [
  defineSet('health', sensorsTable, { type: 'type', sensor: 'name' }, [
    defineGauge('sensor_ok', 'Whether the state of the sensor is ok.', ({ row }) => row.state === 'ok'),
    defineGauge(
      'sensor_present',
      'Whether the sensor is plugged in and readable.',
      ({ row }) => row.state !== 'absent',
    ),
  ]),
  defineSet('health', servicesTable, { service: 'service', vrf: 'vrf' }, [
    defineGauge(
      'service_ok',
      'Whether the service is running or stopped as configured.',
      ({ row }) => row.status === 'ok',
    ),
    defineGauge('service_active', 'Whether the service is running.', ({ row }) => row.active),
  ]),
  defineSet('health', ntpTable, { daemon: 'ntpApp' }, [
    defineGauge(
      'ntp_synchronized',
      'Whether the time daemon reports that the clock is synchronized.',
      ({ row }) => row.ntpSync === 'yes',
    ),
  ]),
]

const PROBE = { vrf: 'vrf', source: 'source', target: 'target' }

const probeSets = [
  defineSet('probes', probeTable, PROBE, [
    defineGauge('probe_ok', 'Whether the target answers without loss.', ({ row }) => row.state === 'ok'),
    defineGauge(
      'probe_answered',
      'Whether the target has ever answered. A firewall may be meant to block one that has not.',
      ({ row }) => row.state !== 'unknown',
    ),
    defineGauge('probe_loss_ratio', 'Share of the probes that are lost, in coarse steps.', ({ row }) =>
      divide(row.lossPercent, 100),
    ),
    defineGauge('probe_rtt_seconds', 'Upper bound on the round-trip time, in coarse steps.', ({ row }) =>
      divide(row.rttMs, 1000),
    ),
  ]),
  defineSet('probes', probeTable, { ...PROBE, kind: 'kind', target_hostname: 'targetHostname' }, [
    defineGauge('probe_info', 'Always 1; the labels describe the target of the probe.', () => 1),
  ]),
]

export const tableMetricSets: readonly TableMetricSet[] = [
  ...interfaceSets,
  ...bgpSets,
  ...otherProtocolSets,
  ...healthSets,
  ...probeSets,
]
