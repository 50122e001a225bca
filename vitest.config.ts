import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import LongestFirst from './test/setup/sequencer.ts'
import WhyReporter from './test/setup/why-reporter.ts'

// Where .ci/run reads the numbers from.
const json = process.env.NETQ_TEST_JSON
const shown = ['default', new WhyReporter()] as const

// What Node has compiled of vitest, and of programs that tests start, is kept, as that of the services is.
process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, 'dist/.compile-cache')

export default defineConfig(({ mode }) => ({
  plugins: [
    {
      // `import source from './lua/batch.lua'` is the file's text, as in the bundles (scripts/build.mjs).
      name: 'lua-as-text',
      enforce: 'pre',
      async load(id) {
        if (!id.endsWith('.lua')) return null
        return `export default ${JSON.stringify(await readFile(id, 'utf8'))}`
      },
    },
  ],
  test: {
    include: ['test/**/*.test.ts'],
    // They boot machines for minutes: `npm run test:machines`.
    exclude: mode === 'machines' ? [] : ['test/machines/**'],
    setupFiles: [
      'test/setup/share.ts',
      'test/setup/given-back.ts',
      'test/setup/seed.ts',
      'test/setup/transcript.ts',
      'test/setup/spent.ts',
    ],
    globalSetup: ['test/setup/leaks.ts'],
    // Servers that elect a master need seconds; a machine with other work on it needs several times as many.
    testTimeout: 240_000,
    hookTimeout: 240_000,
    expect: { poll: { timeout: 60_000 } },
    // A cluster under load takes half a core while a test waits, so more leave nothing for the work. The two
    // files with a network of FRR mostly wait (docs/tests.md).
    // Booted machines have one network between them.
    maxWorkers: mode === 'machines' ? 1 : 4,
    // A process for each file cost 0.35 s of a core each, to load the same modules again (docs/tests.md).
    isolate: mode === 'machines',
    sequence: { sequencer: LongestFirst },
    reporters: json ? [...shown, ['json', { outputFile: json }]] : [...shown],
  },
}))
