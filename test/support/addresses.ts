import { randomInt } from 'node:crypto'

/** At least the number of concurrent test files (vitest.config.ts). Each worker uses every fifth subnet. */
const WORKERS = 5
const worker = Number(process.env.VITEST_POOL_ID ?? 0) % WORKERS
const taken = new Set<string>()

/** Returns three loopback addresses that no other test uses, so that the standard ports are free. */
export function freshAddresses(): [string, string, string] {
  for (;;) {
    const net = `127.${20 + worker + WORKERS * randomInt(46)}.${randomInt(1, 250)}`
    if (taken.has(net)) continue
    taken.add(net)
    return [`${net}.5`, `${net}.6`, `${net}.7`]
  }
}
