import { isDeepStrictEqual } from 'node:util'
import { Random } from '../faults/random.ts'
import { type OutagePair, pickPairs } from './alert-pairs.ts'
import { outages as allOutages, deadSwitch, type Outage } from './outages.ts'
import type { Scenario } from './scenario.ts'
import { scenarios } from './scenarios.ts'
import { DEFAULT_SIZES, type FabricSizes } from './topology.ts'

export interface AlertOptions {
  readonly outages: readonly Outage[]
  readonly pairs: readonly OutagePair[]
  /** Runs a week of planned work, without and with faults. */
  readonly hasWeek: boolean
  /** Minutes of harmless changes after the outages, during which nothing may be sent. */
  readonly quietMinutes: number
  /** How long a fault lasts after its notification. */
  readonly holdMs: number
  readonly killsMaster: boolean
  /** Compares the recorded times of the outages with a ping. */
  readonly hasPing: boolean
}

const DEFAULT_HOLD_SECONDS = 10
const FLAGS = ['--bare', '--impact', '--kill-master', '--week', '--ping']

export interface FabricOptions {
  readonly scenario: Scenario
  readonly sizes: FabricSizes
  /** Runs without telemetry servers and agents. */
  readonly bare: boolean
  /** Fails each node and link in turn. */
  readonly impact: boolean
  /** Number of faults to inject between two comparisons; undefined for interactive use. */
  readonly faults: number | undefined
  /** Number of outages to inject, in the order that the seed gives. */
  readonly outages: number | undefined
  /** Minutes of harmless changes, during which no check may fail. */
  readonly churn: number | undefined
  /** Minutes of mixed load, during which the servers' use of resources is recorded. */
  readonly soak: number | undefined
  /** Set for a run that judges the notifications. */
  readonly alerts: AlertOptions | undefined
  readonly seed: number
}

export const usage = `Usage: npm run lab -- fabric [<scenario>] [--spines N] [--leaves N] [--servers N] [--exits N]
                             [--bare | --faults N | --outages N | --churn M | --soak M | --impact] [--seed S]
       npm run lab -- fabric [--alerts N | --only <outage>,...] [--kill-master] [--hold S] [--quiet-minutes M] [--seed S]
       npm run lab -- fabric [--pairs N] [--week] [--seed S]
  starts a leaf-spine network with an agent on each node and three telemetry servers, until Ctrl-C
${scenarios.map(({ name, summary }) => `  ${name.padEnd(11)} ${summary}\n`).join('')}  --bare      without telemetry servers and agents: the kernel's devices, FRR and lldpd
  --faults N  compares netq with the state of the nodes before and after N faults, then exits
  --outages N injects up to N faults that break a ping, and times check all, trace and explain (default fabric only)
  --churn M   makes harmless changes for M minutes, and counts the failures of check all
  --soak M    runs churn, faults, queries, a console, backups and failovers for M minutes, and records what grows
  --impact    fails each node and link in turn, and compares show impact with pings (default fabric only)
  --alerts N  injects up to N outages and a dead switch; each must notify a webhook and Alertmanager once, and resolve once
  --only      the same for the named outages of lab/fabric/outages.ts, or dead-switch
  --pairs N   injects N pairs of overlapping outages; each outage must page once
  --week      does a week of planned work, which must not page, and the same week with faults, which must
  --kill-master      kills the master after each notification, and restarts it after the resolution
  --ping             compares show outages and trace between with a ping every 100 ms
  --hold S           keeps each fault for S seconds after its notification (default: ${DEFAULT_HOLD_SECONDS})
  --quiet-minutes M  makes harmless changes for M minutes, during which nothing may be sent
`

/** Returns undefined for invalid arguments. */
export function parseOptions(words: readonly string[]): FabricOptions | undefined {
  const requested = scenarios.find(({ name }) => name === words[0])
  const numbers: Record<string, number | undefined> = {
    ...DEFAULT_SIZES,
    faults: undefined,
    outages: undefined,
    churn: undefined,
    soak: undefined,
    alerts: undefined,
    pairs: undefined,
    hold: undefined,
    'quiet-minutes': undefined,
    seed: 1,
  }
  const rest = words.slice(requested ? 1 : 0).filter((word) => !FLAGS.includes(word))
  const only = rest.includes('--only')
    ? (rest.splice(rest.indexOf('--only'), 2)[1] ?? '').split(',')
    : undefined
  for (let i = 0; i < rest.length; i += 2) {
    const name = rest[i]!.replace(/^--/, '')
    if (rest[i] !== `--${name}` || !Object.hasOwn(numbers, name) || !/^\d{1,6}$/.test(rest[i + 1] ?? ''))
      return undefined
    numbers[name] = Number(rest[i + 1])
  }
  const {
    faults,
    outages,
    churn,
    soak,
    alerts: count,
    pairs: pairCount = 0,
    hold,
    'quiet-minutes': quietMinutes,
    seed,
    ...sizes
  } = numbers
  const killsMaster = words.includes('--kill-master')
  const selected = selectOutages(count, only, seed!)
  if (!selected || (selected.length === 0 && (killsMaster || hold !== undefined))) return undefined
  const holdMs = (hold ?? DEFAULT_HOLD_SECONDS) * 1000
  const pairs = pickPairs(new Random(seed!), pairCount)
  const hasWeek = words.includes('--week')
  const alerts =
    selected.length + pairs.length > 0 || hasWeek || quietMinutes !== undefined
      ? {
          outages: selected,
          pairs,
          hasWeek,
          quietMinutes: quietMinutes ?? 0,
          holdMs,
          killsMaster,
          hasPing: words.includes('--ping'),
        }
      : undefined
  const bare = words.includes('--bare')
  const impact = words.includes('--impact')
  if (
    [bare || undefined, impact || undefined, faults, outages, churn, soak, alerts].filter(
      (mode) => mode !== undefined,
    ).length > 1
  )
    return undefined
  const isDefaultFabric =
    (requested ?? scenarios[0]) === scenarios[0] && isDeepStrictEqual(sizes, DEFAULT_SIZES)
  if ((impact || (outages ?? churn ?? soak ?? alerts) !== undefined) && !isDefaultFabric) return undefined
  return {
    scenario: requested ?? scenarios[0],
    sizes: sizes as unknown as FabricSizes,
    bare,
    impact,
    faults,
    outages,
    churn,
    soak,
    alerts,
    seed: seed!,
  }
}

/** Returns undefined if a name is unknown, or if both a count and names are given. */
function selectOutages(
  count: number | undefined,
  names: readonly string[] | undefined,
  seed: number,
): Outage[] | undefined {
  if (count !== undefined)
    return names ? undefined : [...new Random(seed).shuffle(allOutages).slice(0, count), deadSwitch]
  const named = (names ?? []).map((name) =>
    [...allOutages, deadSwitch].find((outage) => outage.name === name),
  )
  return named.every((outage) => outage !== undefined) ? named : undefined
}
