import { isDeepStrictEqual } from 'node:util'
import type { Scenario } from './scenario.ts'
import { scenarios } from './scenarios.ts'
import { DEFAULT_SIZES, type FabricSizes } from './topology.ts'

export interface FabricOptions {
  readonly scenario: Scenario
  readonly sizes: FabricSizes
  /** Runs without telemetry servers and agents. */
  readonly bare: boolean
  /** Number of faults to inject between two comparisons; undefined for interactive use. */
  readonly faults: number | undefined
  /** Number of outages to inject, in the order that the seed gives. */
  readonly outages: number | undefined
  /** Minutes of harmless changes, during which no check may fail. */
  readonly churn: number | undefined
  readonly seed: number
}

export const usage = `Usage: npm run lab -- fabric [<scenario>] [--spines N] [--leaves N] [--servers N] [--exits N]
                             [--bare | --faults N | --outages N | --churn M] [--seed S]
  starts a leaf-spine network with an agent on each node and three telemetry servers, until Ctrl-C
${scenarios.map(({ name, summary }) => `  ${name.padEnd(11)} ${summary}\n`).join('')}  --bare      without telemetry servers and agents: the kernel's devices, FRR and lldpd
  --faults N  compares netq with the state of the nodes before and after N faults, then exits
  --outages N injects up to N faults that break a ping, and times check all, trace and explain (default fabric only)
  --churn M   makes harmless changes for M minutes, and counts the failures of check all
`

/** Returns undefined for invalid arguments. */
export function parseOptions(words: readonly string[]): FabricOptions | undefined {
  const requested = scenarios.find(({ name }) => name === words[0])
  const numbers: Record<string, number | undefined> = {
    ...DEFAULT_SIZES,
    faults: undefined,
    outages: undefined,
    churn: undefined,
    seed: 1,
  }
  const rest = words.slice(requested ? 1 : 0).filter((word) => word !== '--bare')
  for (let i = 0; i < rest.length; i += 2) {
    const name = rest[i]!.replace(/^--/, '')
    if (rest[i] !== `--${name}` || !Object.hasOwn(numbers, name) || !/^\d{1,6}$/.test(rest[i + 1] ?? ''))
      return undefined
    numbers[name] = Number(rest[i + 1])
  }
  const { faults, outages, churn, seed, ...sizes } = numbers
  const bare = words.includes('--bare')
  if ([bare || undefined, faults, outages, churn].filter((mode) => mode !== undefined).length > 1)
    return undefined
  const isDefaultFabric =
    (requested ?? scenarios[0]) === scenarios[0] && isDeepStrictEqual(sizes, DEFAULT_SIZES)
  if ((outages ?? churn) !== undefined && !isDefaultFabric) return undefined
  return {
    scenario: requested ?? scenarios[0],
    sizes: sizes as unknown as FabricSizes,
    bare,
    faults,
    outages,
    churn,
    seed: seed!,
  }
}
