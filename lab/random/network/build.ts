import type { DesignNode, NetworkLayout } from '../../designs/design.ts'
import type { NetworkFacts } from '../recording.ts'
import {
  type DraftNode,
  getLoopbackDevice,
  getVersion,
  NetworkDraft,
  stripLength,
  toDefaultPrefix,
  toHostPrefix,
} from './draft.ts'
import { FEATURES } from './features/index.ts'
import { formatKernelRoute } from './next-hops.ts'
import { type NetworkPlan, toHostName, toRouterName } from './plan.ts'

/** A flow must take the same ECMP path in every round of probes. */
export const HASH_SEED = 1

/** The kernel must answer each probe, and hash it the same way each time. */
const SYSCTL_SCRIPT = `cd /proc/sys/net
echo 0 >ipv6/conf/default/accept_dad
echo 0 >ipv6/auto_flowlabels
[ ! -e ipv4/fib_multipath_hash_seed ] || echo ${HASH_SEED} >ipv4/fib_multipath_hash_seed
echo 0 >ipv4/icmp_ratelimit
echo 0 >ipv6/icmp/ratelimit
cd /`

/** An unanswered neighbor entry fails in 300 ms instead of 3 s. */
const RESOLUTION_SCRIPT =
  'for file in /proc/sys/net/ipv[46]/neigh/*/retrans_time_ms; do echo 100 >$file; done'

const FORWARDING_SCRIPT = `echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding`

export interface RandomNetwork {
  readonly layout: NetworkLayout
  readonly facts: NetworkFacts
}

export function buildNetwork(plan: NetworkPlan): RandomNetwork {
  const draft = createDraft(plan)
  for (const feature of FEATURES) if (draft.has(feature.name)) feature.apply(draft)
  for (const step of draft.afterRouting) step()
  for (const { members, prefixes } of draft.lans)
    for (const near of members.slice(1))
      for (const prefix of prefixes)
        near.node.routes.push(
          formatKernelRoute(toDefaultPrefix(getVersion(prefix)), [{ near, far: members[0]! }]),
        )
  const listInterfaceAddresses = (node: DraftNode) =>
    draft.listMemberships(node).flatMap(({ member }) => member.addresses.map(stripLength))
  const nodes = draft.nodes.map((node) => {
    const endpoints = node.role === 'host' ? listInterfaceAddresses(node) : node.loopbacks
    return {
      name: node.name,
      hasAgent: node.role !== 'provider' && !plan.withoutAgent.includes(node.name),
      ...(node.role === 'host' && { isHost: true as const }),
      isOutside: node.role === 'provider',
      ...(node.vrf && { vrf: node.vrf }),
      ...(node.role === 'host' && draft.has('clamped-tunnel') && { takesBulkProbes: true as const }),
      endpoints,
      otherAddresses: [
        ...listInterfaceAddresses(node).filter((ip) => !endpoints.includes(ip)),
        ...node.extraAddresses,
      ],
    }
  })
  const toEntry = (node: DraftNode, i: number) => [node.name, toDesignNode(draft, node, nodes[i]!.hasAgent)]
  return {
    layout: {
      nodes: Object.fromEntries(draft.nodes.map(toEntry)),
      segments: draft.subnets.flatMap(({ segments }) => segments),
    },
    facts: { nodes },
  }
}

/** The addresses are within 10.0.0.0/10 and fd00::/16. */
function createDraft(plan: NetworkPlan): NetworkDraft {
  const draft = new NetworkDraft(plan)
  const routers = new Map(
    plan.routers.map((id) => [
      id,
      draft.addNode(toRouterName(id), id, 'router', [`10.1.0.${id}`, `fd00:1::${id}`]),
    ]),
  )
  for (const [a, b] of plan.links)
    draft.addSubnet(
      `link ${a} ${b}`,
      'link',
      [`10.0.${2 * (10 * a + b)}.0/23`, `fd00:0:${a}${b}::/56`],
      [
        [routers.get(a)!, `swp${b}`],
        [routers.get(b)!, `swp${a}`],
      ],
    )
  for (const [number, hosts] of Map.groupBy(plan.hosts, ({ router, lan }) => 2 * router + lan)) {
    const { router, lan } = hosts[0]!
    draft.addSubnet(
      `lan${number}`,
      'lan',
      [`10.${4 * number}.0.0/15`, `fd00:${number}::/40`],
      [
        [routers.get(router)!, `swp${10 + lan}`],
        ...hosts.map(({ id }) => [draft.addNode(toHostName(id), id, 'host'), 'eth1'] as const),
      ],
    )
  }
  return draft
}

/** Each node can undo a change with `restore-routing` and `restore-ruleset`. */
function toDesignNode(draft: NetworkDraft, node: DraftNode, hasAgent: boolean): DesignNode {
  const { name, role, loopbacks, setup, routes, ruleset, frr, daemons } = node
  // In a VRF, Linux takes the local route of a /128 for its prefix route, and `replace` would delete it.
  const flags = node.vrf ? ' noprefixroute' : ''
  const addresses = [
    ...loopbacks.map((ip) => `ip address replace ${toHostPrefix(ip)} dev ${getLoopbackDevice(node)}${flags}`),
    ...draft
      .listMemberships(node)
      .flatMap(({ member }) => member.addresses.map((ip) => `ip address replace ${ip} dev ${member.device}`)),
  ]
  return {
    files: {
      'restore-routing': ['#!/bin/sh -e', ...addresses, ...routes, ''].join('\n'),
      'restore-ruleset': ['#!/usr/sbin/nft -f', 'flush ruleset', ...ruleset, ''].join('\n'),
    },
    setup: [
      SYSCTL_SCRIPT,
      ...(role === 'host' ? [] : [FORWARDING_SCRIPT]),
      ...setup,
      RESOLUTION_SCRIPT,
      'restore-routing',
      ...(ruleset.length > 0 ? ['restore-ruleset'] : []),
    ].join('\n'),
    // See `withoutKernelNexthops`.
    ...(frr.length > 0 && {
      frr: { daemons: [...daemons], text: ['no zebra nexthop kernel enable', ...frr, ''].join('\n') },
    }),
    lacksAgent: !hasAgent,
    lacksLldpd: role === 'provider' || draft.plan.withoutLldpd.includes(name),
  }
}
