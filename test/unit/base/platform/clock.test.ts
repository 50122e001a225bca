import { expect, test, vi } from 'vitest'
import { SessionManager } from '../../../../src/access/auth/sessions.ts'
import { findNewestBackup } from '../../../../src/cluster/backup/files.ts'
import { isRecent } from '../../../../src/protocol/core/recency.ts'

const YEAR_MS = 365 * 86_400_000

test('a time far in the future is not recent', () => {
  const ages = [61_000, 59_000, -3000, -YEAR_MS]
  expect(ages.map((ageMs) => isRecent(YEAR_MS - ageMs, YEAR_MS, 60_000))).toEqual([false, true, true, false])
})

test('a clock that is briefly ahead ends no session, undoes no logout, and prolongs no login', () => {
  const sessions = new SessionManager(() => 'key')
  const now = Date.now()
  const kept = sessions.create('kept', now)
  const ended = sessions.create('ended', now)
  sessions.end(ended, now)
  const clock = vi.spyOn(Date, 'now').mockReturnValue(now + YEAR_MS)
  sessions.listLogouts(Date.now())
  const ahead = sessions.create('ahead', Date.now())
  clock.mockRestore()
  const users = [kept, ended, ahead].map((session) => sessions.findUser(session, Date.now()))
  expect(users).toEqual(['kept', undefined, undefined])
})

test('a backup dated in the future does not count as the newest', () => {
  const backups = [2 * YEAR_MS, YEAR_MS - 1000].map((time) => ({ time }))
  expect(findNewestBackup(backups, YEAR_MS)).toBe(backups[1])
})
