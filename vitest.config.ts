import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { PROJECTS } from './scripts/tiers.mjs'
import { toTestTimeout } from './test/setup/background.ts'
import BudgetReporter from './test/setup/budget-reporter.ts'
import LongestFirst from './test/setup/sequencer.ts'
import WhyReporter from './test/setup/why-reporter.ts'

// .ci/run reads the results from this file.
const json = process.env.NETQ_TEST_JSON
/** Set for `npm test` without paths. */
const isQuick = process.env.NETQ_TEST_QUICK === '1'
const shown = ['default', new WhyReporter(), ...(isQuick ? [new BudgetReporter()] : [])] as const

// Cache compiled code for Vitest and the programs under test, as the installed services do.
process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, 'dist/.compile-cache')

/**
 * How many test files of a project run at a time. Clusters run against the product's timeouts of 0.5 to 3 s,
 * so test/setup/admission.ts starts the third only on a CPU with time to spare. Booted machines share one
 * network.
 */
const WORKERS = { unit: 4, integration: 4, cluster: 3, machines: 1 }
/** Projects of one group run side by side, and the groups one after the other. */
const GROUP = { unit: 1, integration: 1, cluster: 2, machines: 3 }

/** A poll of a cluster makes each server ask its peers, and one of a booted machine starts a program. */
const POLL_INTERVAL_MS = { unit: 50, integration: 50, cluster: 200, machines: 1000 }

/** With V8's small first limits, a worker that computes spends a tenth of its time marking its heap. */
const HEAP_OPTIONS = ['--initial-old-space-size=256', '--min-semi-space-size=16']
const MODULE_HOOKS = join(import.meta.dirname, 'test/setup/module-hooks.ts')

export default defineConfig({
  test: {
    // Node loads the modules itself. Vite's runner reaches each import through a getter, which slows the
    // tests that compute by a tenth, and lets the import of a missing name pass.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    globalSetup: ['test/setup/leaks.ts'],
    sequence: { sequencer: LongestFirst },
    reporters: json ? [...shown, ['json', { outputFile: json }]] : [...shown],
    projects: Object.entries(PROJECTS).map(([name, tiers]) => ({
      extends: true,
      test: {
        name,
        include: tiers.map((tier) => `test/${tier}/**/*.test.ts`),
        setupFiles: [
          ...(name === 'cluster' ? ['test/setup/admission.ts'] : []),
          'test/setup/cpu-share.ts',
          'test/setup/poll-pace.ts',
          'test/setup/restore-mocks.ts',
          'test/setup/seed.ts',
          'test/setup/transcript.ts',
          'test/setup/cpu-time.ts',
        ],
        // Timeouts only end hung tests.
        testTimeout: toTestTimeout(240_000),
        hookTimeout: toTestTimeout(240_000),
        expect: { poll: { timeout: 60_000, interval: POLL_INTERVAL_MS[name] } },
        // By default a message shows 40 characters of each value, and CI's summary has only the message.
        chaiConfig: { truncateThreshold: 2000 },
        execArgv: [...HEAP_OPTIONS, `--import=${MODULE_HOOKS}`],
        maxWorkers: WORKERS[name],
        // A process per file would spend 0.35 s of CPU on loading the same modules again.
        isolate: name === 'machines',
        sequence: { groupOrder: GROUP[name] },
      },
    })),
  },
})
