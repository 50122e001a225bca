import type { Table } from '../core/table.ts'

/** The kernel's tables whose size is limited, each with its name for operators and the sysctl of its size. */
export const KERNEL_TABLES = {
  conntrack: { title: 'conntrack', sysctl: 'net.netfilter.nf_conntrack_max' },
  arp: { title: 'IPv4 neighbor', sysctl: 'net.ipv4.neigh.default.gc_thresh3' },
  ndisc: { title: 'IPv6 neighbor', sysctl: 'net.ipv6.neigh.default.gc_thresh3' },
} as const

export type KernelTableName = keyof typeof KERNEL_TABLES

/** Those of `KERNEL_TABLES` whose `state` is `nearly-full`, or `full` while they drop. Others have no row. */
export const kernelLimitTable: Table = {
  name: 'kernel-limit',
  fields: ['name', 'state', 'size'],
  types: { integer: ['size'] },
  keys: ['name'],
  isInternal: true,
  shows: [],
  isMeasurementChange: () => true,
}

/**
 * The filter rules that limit the number of connections, if their `state` is `dropping`, or `unknown` because
 * no counter shows that. `position` counts from 1. `isPerClient` is null if the rule does not show it.
 */
export const connectionLimitTable: Table = {
  name: 'connection-limit',
  fields: ['kind', 'chain', 'position', 'rule', 'isPerClient', 'state'],
  types: { integer: ['position'], boolean: ['isPerClient'] },
  keys: ['kind', 'chain', 'position'],
  isInternal: true,
  shows: [],
  isMeasurementChange: () => true,
}
