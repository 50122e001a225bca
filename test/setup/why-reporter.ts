import type { Reporter, TestCase, TestModule } from 'vitest/node'

/** Prints failures as they happen, and the reasons for skipped tests. */
export default class WhyReporter implements Reporter {
  /** Vitest prints failures only at the end, which an interrupted run never reaches. */
  onTestCaseResult(test: TestCase): void {
    const [error] = test.result().errors ?? []
    if (!error) return
    const [, line = ''] = /\.test\.ts(:\d+)/.exec(error.stack ?? '') ?? []
    const why = error.message.split('\n--- ')[0]!.slice(0, 1000)
    process.stdout.write(`Failed: ${test.module.relativeModuleId}${line} > ${test.fullName}: ${why}\n`)
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules) {
      for (const test of module.children.allTests('skipped')) {
        const result = test.result()
        const reason = (result.state === 'skipped' && result.note) || 'no reason given'
        process.stdout.write(`Skipped: ${module.relativeModuleId} > ${test.fullName}: ${reason}\n`)
      }
    }
  }
}
