import type { Reporter, TestModule } from 'vitest/node'
import { QUICK_FILE_BUDGET_CPU_S } from '../../scripts/slow-tier.mjs'

/** Names the files that make `npm test` slow. It fails none, because a machine's speed varies. */
export default class BudgetReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules) {
      const { cpuSeconds = 0 } = module.meta() as { cpuSeconds?: number }
      if (module.project.name === 'cluster' || cpuSeconds <= QUICK_FILE_BUDGET_CPU_S) continue
      process.stdout.write(
        `Over budget: ${module.relativeModuleId} took ${cpuSeconds.toFixed(1)} s of CPU, and may take ` +
          `${QUICK_FILE_BUDGET_CPU_S} s. Make it cheaper, or list it in scripts/slow-tier.mjs.\n`,
      )
    }
  }
}
