import { expect, test } from 'vitest'
import { findBackupAlertViolation } from '../../../../../lab/faults/checkers/backup-alert.ts'
import { received } from './recordings.ts'

const message = '/var/backup hangs'
const hangs = (second: number, recovers = false) => received(second, { message, recovers })

test.each([
  ['one page and its repeat', [hangs(1), hangs(1), hangs(2, true)], undefined],
  ['a page without the directory', [received(1, { message: 'no backup' })], '0 pages name /var/backup'],
  ['two pages', [hangs(1), hangs(2)], `2 pages name /var/backup | ${message} | ${message}`],
])('%s', (_, events, violation) => {
  expect(findBackupAlertViolation(events, ['/var/backup'])).toBe(violation)
})
