import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { fabricFaults } from '../../../lab/fabric/faults.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { ospf } from '../../../lab/fabric/ospf.ts'
import { skip } from '../../setup/skip.ts'
import { MonitoredFabric } from '../../support/fabric.ts'
import { until } from '../../support/until.ts'

/** One leaf pair with a peer link, and one spine. */
const SIZES = { spines: 1, leaves: 2, servers: 0, exits: 0 }

/** Fault, node, target, and the expected line of `netq check ospf`. */
const FOUND = [
  ['ospf-hello', 'leaf01', 'swp51', /^leaf01 +swp51 +spine01 +swp1 +Hello interval mismatch \(5, 10\)/m],
  ['ospf-type', 'leaf02', 'swp51', /^leaf02 +swp51 +spine01 +swp2 +Network type mismatch \(/m],
  ['mtu', 'leaf02', 'swp49', /^leaf01 +swp49 +leaf02 +swp49 +MTU mismatch \(9216, 1400\)/m],
  [
    'ospf-area',
    'leaf01',
    'swp49',
    /^leaf01 +swp49 +leaf02 +swp49 +Area mismatch \(0\.0\.0\.1, 0\.0\.0\.0\)/m,
  ],
  ['ospf-router-id', 'leaf02', '10.0.0.2', /^leaf02 .* 10\.0\.0\.2 is also used by leaf01/m],
] as const

/** A cleared adjacency takes 40 s to return, and may need a second attempt under load. */
const MEET_MS = 200_000

const blocker = findFabricBlocker()
if (blocker !== undefined) it('OSPF fabric', () => skip(blocker))
else
  describe('OSPF fabric', () => {
    const watched = new MonitoredFabric(ospf, SIZES)
    const { fabric, netq } = watched
    beforeAll(() => watched.start())
    afterAll(() => watched.remove())

    const says = (what: string, status: number, lines: readonly RegExp[]) =>
      until(
        `netq check ospf ${what}`,
        async () => {
          const { out, status: is } = await netq('check', 'ospf')
          if (is === status && lines.every((line) => line.test(out))) return true
          throw new Error(`\n${out}`)
        },
        MEET_MS,
      )
    const applyFaults = (act: 'begin' | 'heal') =>
      Promise.all(
        FOUND.map(([name, node, port]) => {
          const fault = fabricFaults.find((one) => one.name === name)!
          return fabric.getNode(node).script(fault[act](port))
        }),
      )

    it('passes the check, fails it for each fault, and passes after healing', {
      timeout: 3 * MEET_MS,
    }, async () => {
      await says('passes', 0, [/^Total Nodes: 3, Failed Nodes: 0, .*Failed Adjacencies: 0/m])
      await applyFaults('begin')
      await says(
        'finds them',
        1,
        FOUND.map(([, , , line]) => line),
      )
      await applyFaults('heal')
      await fabric.waitForConvergence()
      await says('passes again', 0, [])
      await expect.poll(async () => (await netq('check', 'ospf', 'json')).status).toBe(0)
    })
  })
