import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../../../src/cluster/pki/service-certificates.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'sc-'))
})
afterEach(() => {
  vi.useRealTimers()
  rmSync(directory, { recursive: true })
})

test('the Redis certificate is reissued only near its expiry or if it is not valid yet', () => {
  const paths = resolvePaths(directory)
  const identity = loadOrCreateTlsIdentity(paths)
  const isReissuedAt = (date?: number) => {
    if (date !== undefined) vi.useFakeTimers({ toFake: ['Date'], now: date })
    return ensureRedisCertificate(paths, identity)
  }
  const end = Date.now() + 36_500 * 86_400_000
  expect(isReissuedAt()).toBe(true)
  expect(isReissuedAt()).toBe(false)
  expect(isReissuedAt(end - 40 * 86_400_000)).toBe(false)
  expect(isReissuedAt(end - 20 * 86_400_000)).toBe(true)
  expect(isReissuedAt(Date.UTC(2000, 0))).toBe(true)
})
