import { expect, test } from 'vitest'
import { executeQuery } from '../../../../src/query/service/registry.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { SharedModel } from '../../../support/query/shared-model.ts'
import { leafSpine } from '../trace/helpers.ts'

test('a check that gives way to polls has the notes of one that does not', async () => {
  const model = new SharedModel(await leafSpine().learn())
  const check = (isInterrupted: boolean) =>
    model.run(async (sources) => {
      const { lease } = sources
      const giveWay = lease.giveWay.bind(lease)
      if (isInterrupted)
        lease.giveWay = async () => {
          const polled = model.poll('route')
          await giveWay()
          await polled
        }
      const result = await executeQuery({ question: 'check-reachability', args: {} }, sources, NOW)
      expect(lease.interruptions > 0).toBe(isInterrupted)
      return JSON.stringify(result, undefined, 1)
    })
  const undisturbed = await check(false)
  expect(undisturbed).toContain('Expected Routes')
  expect(undisturbed).not.toContain('the baseline is empty')
  expect(await check(true)).toBe(undisturbed)
})
