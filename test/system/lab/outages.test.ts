import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { turnProbesOn, waitForProbes } from '../../../lab/fabric/agent-probes.ts'
import { listFailures } from '../../../lab/fabric/impact-trial.ts'
import { prepareImpactTrial } from '../../../lab/fabric/measurements.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { OutageRunner } from '../../../lab/fabric/outage-run.ts'
import { type Outage, outages, totalLosses, withDefaultRoute } from '../../../lab/fabric/outages.ts'
import { withoutKernelNexthops } from '../../../lab/fabric/random-faults.ts'
import { withRouterMacRepair } from '../../../lab/fabric/router-mac-repair.ts'
import { scenarios } from '../../../lab/fabric/scenarios.ts'
import { DEFAULT_SIZES } from '../../../lab/fabric/topology.ts'
import { Random } from '../../../lab/faults/random.ts'
import { skip } from '../../setup/skip.ts'
import { MonitoredFabric } from '../../support/fabric.ts'
import { sample } from '../../support/thorough.ts'

const SEED = 1
/** `npm run lab -- fabric --outages 52` measures the times; this deadline only ends a hung test. */
const DEADLINE_MS = 90_000

const blocker = findFabricBlocker()
if (blocker !== undefined) it('outages', () => skip(blocker))
else describe('an outage that breaks a real ping', defineTests)

function defineTests() {
  const watched = new MonitoredFabric(withDefaultRoute(withoutKernelNexthops(scenarios[0])), DEFAULT_SIZES)
  const { fabric, netq, server } = watched
  const runner = new OutageRunner(fabric, netq, DEADLINE_MS)
  beforeAll(async () => {
    server.extras = ['netq-history']
    await watched.start()
    await runner.waitUntilHealthy()
    await runner.learnBaseline()
  }, 600_000)
  afterAll(() => watched.remove())

  const NAME = 'fails check all, is not delivered by trace, and is explained: $name'
  const expectNoticed = async (outage: Outage) => {
    const { checkFailedMs, traceStoppedMs, explainedMs, outputs } = await runner.run(outage)
    expect([checkFailedMs, traceStoppedMs, explainedMs], outputs).not.toContain(undefined)
  }

  describe('with probes off', () => it.each(totalLosses)(NAME, { timeout: 600_000 }, expectNoticed))

  describe('with probes on', () => {
    beforeAll(async () => {
      await turnProbesOn(netq)
      await waitForProbes(fabric.topology, netq)
    }, 600_000)

    const selected = sample('outages for checks', new Random(SEED).shuffle(outages), 4, ({ name }) => name)
    it.each(selected)(NAME, { timeout: 600_000 }, expectNoticed)
  })

  describe('show impact', () => {
    const failures = listFailures(fabric.topology.cables)

    it.each([
      ['spine01', false, 'survives'],
      ['server01', true, 'cut'],
    ])(
      'agrees with pings without %s (only its link: %s): %s',
      { timeout: 600_000 },
      async (node, isLink, result) => {
        const trial = await prepareImpactTrial(fabric, netq)
        const failure = failures.find((one) => one.node === node && one.isLink === isLink)!
        const words = [node, 'show', 'impact', ...(isLink ? ['interface', ...failure.ports] : []), 'json']
        await expect
          .poll(async () => JSON.parse((await netq(...words)).out), { timeout: DEADLINE_MS })
          .toMatchObject({ result })
        await withRouterMacRepair(fabric, async () => {
          expect((await trial.run(failure)).summary).toMatch(/^[1-9]\d* survive/)
        })
      },
    )
  })
}
