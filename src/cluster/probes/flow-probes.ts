import { hash } from 'node:crypto'
import { isInSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { createNodeMatcher } from '../../base/text/net/node-selector.ts'
import { type FlowProbe, MAX_FLOW_PROBES, toPairKey } from '../../protocol/agent/probe-assignment.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { findProbeProblem } from '../../settings/intent/probed-rules.ts'
import type { IntentRule } from '../../settings/intent/schema.ts'
import type { Endpoint } from './endpoints.ts'
import { forEachInSlices } from './time-slices.ts'

const SOURCES_PER_RULE = 3

/** Selects a few sources for each rule that asks to be probed. Returns the probes by hostname. */
export async function selectFlowProbes(
  rules: readonly IntentRule[],
  agents: readonly AgentRecord[],
  endpoints: ReadonlyMap<string, readonly Endpoint[]>,
): Promise<Map<string, FlowProbe[]>> {
  const ring = agents
    .map((agent) => ({ agent, digest: hash('sha1', agent.hostname) }))
    .sort((a, b) => (a.digest < b.digest ? -1 : 1))
  const probes = new Map<string, FlowProbe[]>()
  const walks = rules
    .filter((rule) => rule.probe && !findProbeProblem(rule))
    .map((rule) =>
      listCandidates(
        rule,
        ring.map(({ agent }) => agent),
        endpoints,
      ),
    )
  // One source per rule and round, so that every rule is probed before any gets more.
  for (let round = 0; round < SOURCES_PER_RULE; round++)
    await forEachInSlices(walks, (walk) => {
      for (let next = walk.next().value; next; next = walk.next().value) {
        const { hostname, ...probe } = next
        const own = probes.get(hostname) ?? []
        if (own.some((one) => toPairKey(one) === toPairKey(probe) && one.port === probe.port)) return
        if (own.length < MAX_FLOW_PROBES) return void probes.set(hostname, [...own, probe])
      }
    })
  return probes
}

function* listCandidates(
  { sources, targets: [target = ''], ports, vrf }: IntentRule,
  agents: readonly AgentRecord[],
  endpoints: ReadonlyMap<string, readonly Endpoint[]>,
): Generator<FlowProbe & { readonly hostname: string }, undefined> {
  const prefixes = sources.filter((item) => parsePrefix(item))
  const matchers = sources.filter((item) => !parsePrefix(item)).map((item) => createNodeMatcher(item))
  for (const agent of agents) {
    const { hostname } = agent
    const own = (endpoints.get(hostname) ?? []).filter(
      ({ version }) => version === parsePrefix(target)!.version,
    )
    const isNamed = matchers.some((matches) => matches(agent))
    const source = own.find((one) =>
      prefixes.some((prefix) => isInSubnet(prefix, one.address))
        ? one.vrf === (vrf ?? one.vrf)
        : isNamed && one.vrf === (vrf ?? 'default'),
    )
    if (source && own.every(({ address }) => address !== target))
      yield {
        hostname,
        kind: 'flow',
        vrf: source.vrf,
        source: source.address,
        target,
        port: ports ? Number(ports[0]) : null,
      }
  }
}
