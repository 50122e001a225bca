import { expect, onTestFinished, test, vi } from 'vitest'
import { isDefaultUserDisabled } from '../../../../src/cluster/redis/default-user.ts'
import { startStore } from '../../../support/redis.ts'

test('an enabled default user is read again after a while, and a disabled one each time', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const readAfter = async (rule: string) => {
    await store.admin.call('ACL', 'SETUSER', 'default', rule)
    return isDefaultUserDisabled(store.admin)
  }
  expect([await readAfter('on'), await readAfter('off')]).toEqual([false, false])
  vi.advanceTimersByTime(2000)
  expect([await readAfter('off'), await readAfter('on')]).toEqual([true, false])
})
