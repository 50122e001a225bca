import { expect, onTestFinished, test } from 'vitest'
import { Progress } from '../../../lab/demo/progress.ts'
import { runSmokeTest } from '../../../lab/demo/smoke-test.ts'
import { TestCluster } from '../../support/cluster.ts'

test('loses, duplicates and reorders no acknowledged change when the master is killed under load', async () => {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.end())
  expect(await runSmokeTest(cluster, new Progress(process.stdout))).toBe(0)
})
