import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../faults/random.ts'
import type { NetqRunner } from './compare.ts'
import type { FabricNetwork } from './network.ts'
import { listFailedChecks } from './outage-run.ts'

/** Harmless changes: the kind of node, and the scripts that make and undo the change with a number. */
const CHANGES: readonly (readonly [role: string, create: (n: number) => readonly [string, string]])[] = [
  ['exit', (n) => [`ip addr add 10.0.0.${n}/32 dev lo`, `ip addr del 10.0.0.${n}/32 dev lo`]],
  ['exit', (n) => [`ip addr add 203.0.113.${n}/32 dev lo`, `ip addr del 203.0.113.${n}/32 dev lo`]],
  [
    'server01',
    (n) => [
      `ip addr add 172.16.10.${n}/24 dev eth1; ping -c1 -W1 -I 172.16.10.${n} 172.16.10.1 || :`,
      `ip addr del 172.16.10.${n}/24 dev eth1`,
    ],
  ],
  [
    'spine',
    (n) => [`ip route add blackhole 198.51.100.${n}/32`, `ip route del blackhole 198.51.100.${n}/32`],
  ],
  [
    'server',
    (n) => [
      `ip link add veth${n} up type veth peer name vethp${n}; ip link set vethp${n} up`,
      `ip link del veth${n}`,
    ],
  ],
  ['server', () => ['ip neigh flush dev eth1', ':']],
  ['leaf', () => ["vtysh -c 'clear bgp * soft'", ':']],
]

const MAX_ACTIVE_CHANGES = 12
/** netq expects an address that has worked for two minutes, and its removal is then no harmless change. */
const MAX_CHANGE_AGE_MS = 45_000
const CHANGE_INTERVAL_MS = 1000
/** Last octets that no node of the scenario has. */
const FIRST_OCTET = 150
const OCTETS = 100

/**
 * Changes a healthy fabric about once a second, and runs all checks after each change.
 * @param print receives the output of each check that starts to fail
 */
export async function churnFabric(
  fabric: FabricNetwork,
  netq: NetqRunner,
  random: Random,
  durationMs: number,
  print: (text: string) => void,
  { isBesideFaults = false } = {},
): Promise<{ readonly runs: number; readonly failures: number }> {
  const active: { readonly madeAt: number; undo(): Promise<unknown> }[] = []
  let runs = 0
  let failures = 0
  let previous: readonly string[] = []
  for (const endsAt = performance.now() + durationMs; performance.now() < endsAt; runs++) {
    const [role, create] = random.pick(CHANGES)
    const node = random.pick(fabric.nodes.filter(({ name }) => name.startsWith(role)))
    const [begin, end] = create(FIRST_OCTET + (runs % OCTETS))
    // A fault may have taken the address or the daemon away.
    const run = (script: string) => node.script(isBesideFaults ? `{ ${script}; } || :` : script)
    await run(begin)
    active.push({ madeAt: performance.now(), undo: () => run(end) })
    const oldestAllowed = performance.now() - MAX_CHANGE_AGE_MS
    while (active.length > MAX_ACTIVE_CHANGES || active[0]!.madeAt < oldestAllowed)
      await active.shift()!.undo()
    // The checks must also hold while a change is on its way to the server.
    await delay(random.between(0, CHANGE_INTERVAL_MS))
    const failed = await listFailedChecks(netq).catch((error: unknown) =>
      isBesideFaults ? [] : Promise.reject(error),
    )
    if (failed.length > 0) failures++
    for (const name of failed.filter((check) => !previous.includes(check)))
      print(`check ${name} failed after "${begin}":\n${(await netq('check', name)).out}`)
    previous = failed
  }
  for (const { undo } of active) await undo()
  return { runs, failures }
}
