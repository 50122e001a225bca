import { createHash } from 'node:crypto'
import { Random } from '../../faults/random.ts'

/** Returns the generator for one choice. Other choices, and their number, do not affect it. */
export function createNamedRandom(seed: number, name: string): Random {
  return new Random(seed, createHash('md5').update(name).digest().readInt32BE())
}
