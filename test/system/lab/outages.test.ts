import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { turnProbesOn, waitForProbes } from '../../../lab/fabric/agent-probes.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { OutageRunner } from '../../../lab/fabric/outage-run.ts'
import { outages } from '../../../lab/fabric/outages.ts'
import { withoutKernelNexthops } from '../../../lab/fabric/random-faults.ts'
import { scenarios } from '../../../lab/fabric/scenarios.ts'
import { DEFAULT_SIZES } from '../../../lab/fabric/topology.ts'
import { Random } from '../../../lab/faults/random.ts'
import { skip } from '../../setup/skip.ts'
import { MonitoredFabric } from '../../support/fabric.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

const SEED = 1
/** `npm run lab -- fabric --outages 52` measures the times; this deadline only ends a hung test. */
const DEADLINE_MS = 90_000

const blocker = findFabricBlocker()
if (blocker !== undefined) it('outages', () => skip(blocker))
else describe('an outage that breaks a real ping', defineTests)

function defineTests() {
  const watched = new MonitoredFabric(withoutKernelNexthops(scenarios[0]), DEFAULT_SIZES)
  const { fabric, netq, server } = watched
  const runner = new OutageRunner(fabric, netq, DEADLINE_MS)
  beforeAll(async () => {
    server.extras = ['netq-history']
    await watched.start(() => until('probes are on', () => turnProbesOn(netq).then(() => true)))
    await runner.waitUntilHealthy()
    await waitForProbes(fabric.topology, netq)
  }, 600_000)
  afterAll(() => watched.remove())

  it.each(sample('outages for checks', new Random(SEED).shuffle(outages), 4, ({ name }) => name))(
    'fails check all, is not delivered by trace, and is explained: $name',
    { timeout: 600_000 },
    async (outage) => {
      const { checkFailedMs, traceStoppedMs, explainedMs, outputs } = await runner.run(outage)
      expect([checkFailedMs, traceStoppedMs, explainedMs], outputs).not.toContain(undefined)
    },
  )
}
