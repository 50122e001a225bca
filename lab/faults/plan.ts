import { Random } from './random.ts'

/** The properties of a fault that planning needs. */
export interface FaultSpec {
  readonly kind: string
  /** Relative probability. */
  readonly weight: number
  /** Minimum and maximum duration, in milliseconds. */
  readonly hold: readonly [min: number, max: number]
  /** The reason why this fault must not overlap another: together they would exceed the guarantees. */
  readonly exclusive?: string
  /** Set if the fault may be held for more than 30 s. */
  readonly held?: HeldEffect
}

/** A held fault does no harm until a server is lost, impairs a server or path, or stops all writes. */
export type HeldEffect = 'latent' | 'impairment' | 'outage'

export interface Injection {
  readonly kind: string
  /** Start time, in milliseconds after the start of the episode. */
  readonly at: number
  readonly hold: number
  /**
   * Seeds the fault's own choices, such as the server. The current master is not planned; it depends on
   * earlier faults.
   */
  readonly choice: number
}

/** Overlapping faults after a quiet period. */
export interface Episode {
  readonly quietMs: number
  readonly injections: readonly Injection[]
}

/** One fault that lasts until the checks of what an operator sees have applied. */
export interface HeldEpisode extends Pick<Injection, 'kind' | 'choice'> {
  /** Seeds the choice of the server that is then lost. */
  readonly victimChoice: number
}

/** The properties of an external fault that planning needs. */
export interface ExternalFaultSpec extends Pick<FaultSpec, 'kind' | 'hold'> {
  /** The kinds that must not overlap it, each with the reason. */
  readonly conflicts?: Readonly<Record<string, string>>
}

/** One external fault. It lasts for `hold`, and until its checks have applied. */
export interface ExternalEpisode extends Omit<Injection, 'at'> {
  /** A fault of the cluster that comes and goes meanwhile. */
  readonly overlapping?: Injection
}

export interface RoundPlan {
  readonly episodes: readonly Episode[]
  readonly external?: ExternalEpisode | undefined
  readonly held?: HeldEpisode | undefined
}

/** Rounds take turns instead of drawing, so that every check applies in a short run too. */
export const HELD_ROTATION: readonly HeldEffect[] = ['outage', 'latent', 'impairment', 'latent']
const HELD_SEED = 2
const EPISODES = 2
/** Fraction of episodes in which a second fault starts during the first. */
const PAIR_PROBABILITY = 0.5
/** Fraction of episodes that include an attack. */
const ATTACK_PROBABILITY = 0.4
/** Attacks use a separate random stream, so that they do not alter the other faults. */
const ATTACKER_SEED = 1
const EXTERNAL_SEED = 3
const MAX_OVERLAP_DELAY_MS = 10_000

/**
 * Plans the short episodes of a round from the seed and round number alone, so that a failed round can be
 * rerun by itself.
 * @param attacks one of these may run during an episode
 */
export function planRound(
  seed: number,
  round: number,
  faults: readonly FaultSpec[],
  attacks: readonly FaultSpec[] = [],
): Episode[] {
  const random = new Random(seed, round)
  const attacker = new Random(seed, round, ATTACKER_SEED)
  return Array.from({ length: EPISODES }, () => {
    const { quietMs, injections } = planEpisode(random, faults)
    const alone = injections.some(
      ({ kind }) => faults.find((fault) => fault.kind === kind)!.exclusive !== undefined,
    )
    if (attacks.length === 0 || attacker.next() >= ATTACK_PROBABILITY || alone) return { quietMs, injections }
    return { quietMs, injections: [...injections, planInjection(attacker, attacker.pick(attacks), 0)] }
  })
}

/** Returns undefined if none of the faults may be held. */
export function planHeldEpisode(
  seed: number,
  round: number,
  faults: readonly FaultSpec[],
): HeldEpisode | undefined {
  const holdable = faults.filter(({ held }) => held !== undefined)
  if (holdable.length === 0) return undefined
  const due = holdable.filter(({ held }) => held === HELD_ROTATION[(round - 1) % HELD_ROTATION.length])
  const random = new Random(seed, round, HELD_SEED)
  const { kind } = random.pickWeighted(due.length > 0 ? due : holdable, ({ weight }) => weight)
  return { kind, choice: random.between(0, 2 ** 31), victimChoice: random.between(0, 2 ** 31) }
}

/**
 * Rounds take turns, so that six of them play every external fault. Returns undefined if there is none.
 * @param faults one of these may overlap it
 */
export function planExternalEpisode(
  seed: number,
  round: number,
  externals: readonly ExternalFaultSpec[],
  faults: readonly FaultSpec[],
): ExternalEpisode | undefined {
  if (externals.length === 0) return undefined
  const external = externals[(seed + round) % externals.length]!
  const random = new Random(seed, round, EXTERNAL_SEED)
  const { kind, hold, choice } = planInjection(random, external, 0)
  const others = faults.filter((one) => one.exclusive === undefined && !external.conflicts?.[one.kind])
  if (others.length === 0 || random.next() >= PAIR_PROBABILITY) return { kind, hold, choice }
  const other = random.pickWeighted(others, ({ weight }) => weight)
  const overlapping = planInjection(random, other, random.between(0, MAX_OVERLAP_DELAY_MS))
  return { kind, hold, choice, overlapping }
}

function planInjection(
  random: Random,
  { kind, hold: [min, max] }: Pick<FaultSpec, 'kind' | 'hold'>,
  at: number,
): Injection {
  return {
    kind,
    at,
    // Squaring makes long faults rare, as they are in practice.
    hold: Math.round(min + (max - min) * random.next() ** 2),
    choice: random.between(0, 2 ** 31),
  }
}

function planEpisode(random: Random, faults: readonly FaultSpec[]): Episode {
  const quietMs = random.between(1500, 4000)
  const first = random.pickWeighted(faults, ({ weight }) => weight)
  const one = planInjection(random, first, 0)
  const others = faults.filter(({ kind, exclusive }) => kind !== first.kind && exclusive === undefined)
  if (first.exclusive !== undefined || others.length === 0 || random.next() >= PAIR_PROBABILITY)
    return { quietMs, injections: [one] }
  const second = random.pickWeighted(others, ({ weight }) => weight)
  return { quietMs, injections: [one, planInjection(random, second, random.between(0, one.hold))] }
}
