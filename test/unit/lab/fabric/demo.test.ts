import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { Progress } from '../../../../lab/demo/progress.ts'
import { FabricDemo } from '../../../../lab/fabric/demo.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

test('a fabric without chrony does not wait for the NTP check, and its step says so', async () => {
  const demo = new FabricDemo(createTempDir(), join(import.meta.dirname, '../../../..'), process.pid)
  const fakeCli = vi.spyOn(demo.cluster, 'netq').mockResolvedValue({ out: '', err: '', status: 0 })
  const write = vi.fn()
  await demo.waitForChecks(new Progress({ write } as never))
  expect(fakeCli.mock.calls).toEqual([['ts01', 'check', 'all', 'exclude', 'ntp']])
  expect(write.mock.calls).toEqual([[expect.stringMatching(/^ {2}ok {2}netq check all exclude ntp passes /)]])
})
