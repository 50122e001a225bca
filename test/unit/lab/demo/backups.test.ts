import { expect, it, onTestFinished, vi } from 'vitest'
import { startBackupTimer } from '../../../../lab/demo/backups.ts'

it('runs cts-backup every 5 minutes until it is stopped', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const end = vi.fn()
  const runBackupIfDue = vi.fn(() => ({ done: Promise.resolve({ out: '', err: '', status: 0 }), end }))
  const stop = startBackupTimer([{ runBackupIfDue }])
  vi.advanceTimersByTime(10 * 60_000)
  stop()
  vi.advanceTimersByTime(10 * 60_000)
  expect(runBackupIfDue).toHaveBeenCalledTimes(2)
  expect(end).toHaveBeenCalledOnce()
})
