import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { loadIdentity } from '../../../../src/server/pki/identity.ts'
import { ensureRedisCertificate } from '../../../../src/server/pki/redis-certificate.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'sc-'))
})
afterEach(() => {
  vi.useRealTimers()
  rmSync(folder, { recursive: true })
})

test('the certificate of Redis is made once, and again before it ends or if it is of another time', () => {
  const paths = resolvePaths(folder)
  const identity = loadIdentity(paths)
  const madeOn = (date?: number) => {
    if (date !== undefined) vi.useFakeTimers({ toFake: ['Date'], now: date })
    return ensureRedisCertificate(paths, identity)
  }
  const end = Date.now() + 36_500 * 86_400_000
  expect(madeOn()).toBe(true)
  expect(madeOn()).toBe(false)
  expect(madeOn(end - 40 * 86_400_000)).toBe(false)
  expect(madeOn(end - 20 * 86_400_000)).toBe(true)
  expect(madeOn(Date.UTC(2000, 0))).toBe(true)
})
