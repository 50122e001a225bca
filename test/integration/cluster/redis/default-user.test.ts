import { expect, onTestFinished, test, vi } from 'vitest'
import { readDefaultUser } from '../../../../src/cluster/redis/default-user.ts'
import { startStore } from '../../../support/redis.ts'

test('an open default user is read again after a while, and always once logins are required', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const readAfter = async (rule: string, requiresLogins = false) => {
    await store.admin.call('ACL', 'SETUSER', 'default', rule)
    return readDefaultUser(store.admin, requiresLogins)
  }
  const open = { isDisabled: false, isOpen: true }
  expect([await readAfter('on'), await readAfter('off')]).toEqual([open, open])
  vi.advanceTimersByTime(2000)
  expect(await readAfter('off')).toEqual({ isDisabled: true, isOpen: false })
  expect(await readAfter('on')).toEqual(open)
  expect(await readAfter('resetkeys', true)).toEqual({ isDisabled: false, isOpen: false })
  expect(await readAfter('allkeys', true)).toEqual(open)
  expect(await readAfter('resetkeys')).toEqual({ isDisabled: false, isOpen: false })
})
