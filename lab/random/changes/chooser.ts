import { compareStrings } from '../../../src/base/text/format/natural-sort.ts'
import type { Random } from '../../faults/random.ts'
import { hasExtendedMix } from '../network/mix.ts'
import { createNamedRandom } from '../network/named-random.ts'
import type { Change, NetworkFacts } from '../recording.ts'
import { addressChanges } from './addresses.ts'
import { bondChanges } from './bonds.ts'
import { bridgeChanges } from './bridges.ts'
import type { ChangeFamily } from './candidate.ts'
import { clampChanges } from './clamps.ts'
import { containerChanges } from './containers.ts'
import { daemonChanges } from './daemons.ts'
import { departureChanges } from './departures.ts'
import { frrChanges } from './frr.ts'
import { linkChanges } from './links.ts'
import { neighborChanges } from './neighbors.ts'
import { overlapChanges } from './overlaps.ts'
import { policyRuleChanges } from './policy-rules.ts'
import { routeChanges } from './routes.ts'
import { rulesetChanges } from './ruleset.ts'
import { sysctlChanges } from './sysctls.ts'
import { ttlChanges } from './ttl.ts'
import { vlanChanges } from './vlans.ts'

const FAMILIES: readonly ChangeFamily[] = [
  ...[routeChanges, addressChanges, linkChanges, bridgeChanges, neighborChanges],
  ...[policyRuleChanges, rulesetChanges, sysctlChanges, frrChanges, daemonChanges],
  ...[vlanChanges, bondChanges, ttlChanges, overlapChanges, containerChanges, clampChanges],
  departureChanges,
]
/** Changes in a node without an agent are counted apart, so few are spent there. */
const AGENTLESS_WEIGHT = 0.15

interface WeightedChange {
  readonly change: Change
  /** Its summary without names and numbers. */
  readonly form: string
  readonly weight: number
}

/** Picks a family, then a form, then a change. So one unusual line is as likely as fifty similar routes. */
export class ChangeChooser {
  private remaining: readonly WeightedChange[]
  private readonly random: Random

  private constructor(changes: readonly WeightedChange[], random: Random) {
    this.remaining = changes
    this.random = random
  }

  /** Lists what can be changed in the present state of each node. */
  static async inspect(
    seed: number,
    { nodes }: NetworkFacts,
    read: (node: string, script: string) => Promise<string>,
  ): Promise<ChangeChooser> {
    const changes: WeightedChange[] = []
    const families = FAMILIES.filter(({ isExtended }) => !isExtended || hasExtendedMix({ seed }))
    for (const node of nodes)
      for (const family of families) {
        const candidates = await family.list({
          node,
          remoteEndpoints: nodes.flatMap((other) => (other === node ? [] : other.endpoints)),
          random: createNamedRandom(seed, `${family.name} ${node.name}`),
          read: (script) => read(node.name, script),
        })
        for (const { weight = 1, ...candidate } of candidates) {
          const change = { node: node.name, family: family.name, summary: candidate.apply, ...candidate }
          const form = change.summary.replace(/[\w.:]*\d[\w.:]*/g, '#')
          changes.push({ change, form, weight: weight * (node.hasAgent ? 1 : AGENTLESS_WEIGHT) })
        }
      }
    const toOrder = ({ change }: WeightedChange) => `${change.node} ${change.summary}`
    changes.sort((a, b) => compareStrings(toOrder(a), toOrder(b)))
    return new ChangeChooser(changes, createNamedRandom(seed, 'changes'))
  }

  /** Never returns a change twice. */
  pick(): Change {
    const { random, remaining } = this
    const byFamily = Map.groupBy(remaining, ({ change }) => change.family)
    const families = FAMILIES.filter(({ name }) => byFamily.has(name))
    const family = random.pickWeighted(families, ({ weight }) => weight)
    const forms = [...Map.groupBy(byFamily.get(family.name)!, ({ form }) => form).values()]
    const alike = random.pickWeighted(forms, (changes) => Math.max(...changes.map(({ weight }) => weight)))
    const picked = random.pickWeighted(alike, ({ weight }) => weight)
    this.remaining = remaining.filter((other) => other !== picked)
    return picked.change
  }
}
