import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { Progress } from '../../lab/demo/progress.ts'
import { parseGrayOptions } from '../../lab/fabric/gray/options.ts'
import type { Pager } from '../../lab/fabric/gray/pager.ts'
import { runGray } from '../../lab/fabric/gray/run.ts'
import { GrayTestbed } from '../../lab/fabric/gray/testbed.ts'
import { findFabricBlocker } from '../../lab/fabric/network.ts'
import { runCleanups } from '../../lab/util/cleanup.ts'
import { until } from '../../lab/util/until.ts'
import { waitForStopSignal } from '../../lab/util/wait-signal.ts'
import { withTempDirectory } from '../clusters.ts'
import type { BenchReport } from '../report.ts'
import { findPingMesh } from './ping-mesh.ts'
import { PrometheusStack } from './stack.ts'

/** The longest window of loss-rules.yml, and the waits of a rule and of Alertmanager. */
const DEADLINE_MS = 75_000
const RESOLUTION_TIMEOUT_MS = 150_000

function waitUntilResolved(stack: PrometheusStack): Promise<void> {
  const isResolved = () => {
    if (stack.firing.length > 0) throw new Error(stack.firing.join('; '))
    return true
  }
  return until('the alerts of Prometheus resolve', isResolved, RESOLUTION_TIMEOUT_MS)
}

/**
 * Gives netq and Prometheus the cable faults or quiet minutes of `lab fabric --gray` in one run.
 * @param parts that mode's options as `name=value`
 */
export async function compareOnGrayFaults(parts: readonly string[], report: BenchReport): Promise<void> {
  const words = parts.map((part) => (part === 'probes' ? '--probes=on' : `--${part}`))
  const options = parseGrayOptions([`--seed=${randomInt(10 ** 9)}`, ...words])
  const blocker = findFabricBlocker()
  if (blocker !== undefined) throw new Error(blocker)
  report.note(`seed=${options.seed}`)
  await withTempDirectory(async (folder) => {
    const testbed = new GrayTestbed(options, folder, join(import.meta.dirname, '..'))
    const stack = new PrometheusStack({ hasLossRules: true })
    const pager: Pager = {
      name: 'Prometheus',
      deadlineMs: Math.min(DEADLINE_MS, options.deadlineMs),
      listPages: () => stack.pages,
      waitUntilResolved: () => waitUntilResolved(stack),
    }
    const runAll = async () => {
      const { fabric, network } = testbed
      const progress = new Progress(process.stderr)
      await testbed.start(progress)
      await stack.start(fabric, network, await findPingMesh(fabric), join(folder, 'prometheus'))
      await testbed.warmUp(progress)
      await pager.waitUntilResolved()
      await runGray(testbed, [pager], (text) => report.note(text))
    }
    const interrupted = waitForStopSignal().then(() => Promise.reject(new Error('interrupted')))
    try {
      await Promise.race([runAll(), interrupted])
    } finally {
      await runCleanups(
        () => stack.stop(),
        () => testbed.remove(),
      )
    }
  })
}
