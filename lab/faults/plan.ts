import { Random } from './random.ts'

/** What the plan needs to know of a fault. */
export interface FaultSpec {
  readonly kind: string
  /** How often it is chosen, against the others. */
  readonly weight: number
  /** How long it holds before it is healed, least and most, in milliseconds. */
  readonly hold: readonly [least: number, most: number]
  /** Why another fault may not begin while it holds: the two together would break what nobody promises. */
  readonly exclusive?: string
}

/** One fault that begins, holds and is healed. */
export interface Injection {
  readonly kind: string
  /** When it begins, in milliseconds after the beginning of its episode. */
  readonly at: number
  readonly hold: number
  /**
   * What else the fault has to choose, e.g. on which server: the same for the same seed. (Which one is the
   * master by then is not in the plan: it follows from what the faults before have done.)
   */
  readonly choice: number
}

/** Faults that hold at the same time, after a time of calm. Milliseconds. */
export interface Episode {
  readonly quietMs: number
  readonly injections: readonly Injection[]
}

const EPISODES = 2
/** How many of the episodes are of two faults, of which the second begins while the first holds. */
const PAIR_PROBABILITY = 0.5
/** How many of them somebody attacks a server in, too. */
const ATTACK_PROBABILITY = 0.4
/** The attacker has random numbers of its own: a round that failed once stays what it was. */
const ATTACKER_SEED = 1

/**
 * What happens in one round. A round follows from the seed and its number alone, so that one that failed can
 * be done again without those before it.
 * @param attacks of which one may begin with an episode, whatever else happens in it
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
    if (attacks.length === 0 || attacker.next() >= ATTACK_PROBABILITY || alone)
      return { calm: quietMs, strikes: injections }
    return { calm: quietMs, strikes: [...injections, planInjection(attacker, attacker.pick(attacks), 0)] }
  })
}

function planInjection(random: Random, { kind, hold: [min, max] }: FaultSpec, at: number): Injection {
  return {
    kind,
    at,
    // Most faults are short, as most are in life; squaring keeps the long ones rare.
    hold: Math.round(min + (max - min) * random.next() ** 2),
    choice: random.between(0, 2 ** 31),
  }
}

function planEpisode(random: Random, faults: readonly FaultSpec[]): Episode {
  const calm = random.between(1500, 4000)
  const first = random.pickWeighted(faults, ({ weight }) => weight)
  const one = planInjection(random, first, 0)
  const others = faults.filter(({ kind, exclusive }) => kind !== first.kind && exclusive === undefined)
  if (first.exclusive !== undefined || others.length === 0 || random.next() >= PAIR_PROBABILITY)
    return { quietMs: calm, injections: [one] }
  const second = random.pickWeighted(others, ({ weight }) => weight)
  return { quietMs: calm, injections: [one, planInjection(random, second, random.between(0, one.hold))] }
}
