import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { refreshCertificatePins } from '../../../../src/agent/push/certificate-pin-refresh.ts'
import { PinnedServerCertificates } from '../../../../src/http/pinned-certificates.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import type { RedisDialer } from '../../../../src/store/ingest/dial.ts'

const A = '10.0.0.5'
const B = '10.0.0.6'
const C = '10.0.0.7'
const fingerprint = (pair: string) => Array.from({ length: 32 }, () => pair).join(':')
const OLD = fingerprint('0A')
const NEW = fingerprint('0B')
const OTHER = fingerprint('0C')

let directory: string
let certificates: PinnedServerCertificates
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vo-'))
  const silent = () => {}
  const log = { debug: silent, info: silent, warning: silent, error: silent }
  certificates = new PinnedServerCertificates(join(directory, 'known'), log)
  for (const server of [A, B]) certificates.verifyOrPin(server, OTHER)
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const loggedIn = new WeakSet<object>()

/** Fakes each server's response: how recent its data is, and the certificate it lists for C. */
function createDialer(
  responses: Readonly<Record<string, readonly [appliedSeq: number, certificate: string]>>,
): RedisDialer {
  return async ({ host }) => {
    const [appliedSeq, certificate] = responses[host] ?? []
    if (appliedSeq === undefined) throw new Error('no response')
    const cluster = [`${A} ${B} ${C}`, 'id', 'push', `${C} ${certificate}`]
    const response = ['OK', String(appliedSeq), ...cluster, '', `${PROTOCOL_VERSION}`, '0 0 0']
    // The store answers only after a login.
    const call = async () => (loggedIn.has(connection) ? response : Promise.reject(new Error('NOPERM')))
    const connection = { redis: { call, disconnect() {} } as never }
    return connection
  }
}
const refresh = (dial: RedisDialer) =>
  refreshCertificatePins(
    [A, B, C],
    { certificates, requireOwnCluster: () => {}, logIn: (connection) => loggedIn.add(connection) },
    dial,
    6379,
  )

test("pins a reinstalled server's certificate only if the most recent replica confirms it", async () => {
  certificates.verifyOrPin(C, OLD)
  expect(() => certificates.verifyOrPin(C, NEW)).toThrow('certificate mismatch')
  expect(await refresh(createDialer({ [A]: [7, OLD] }))).toBe(false)
  expect(await refresh(createDialer({ [A]: [7, OLD], [B]: [9, NEW] }))).toBe(true)
  certificates.verifyOrPin(C, NEW)
  // A partitioned replica still lists the old certificate, which may have been stolen.
  expect(() => certificates.verifyOrPin(C, OLD)).toThrow('certificate mismatch')
  expect(await refresh(createDialer({ [A]: [7, OLD], [B]: [9, NEW] }))).toBe(false)
  expect(() => certificates.verifyOrPin(C, OLD)).toThrow('certificate mismatch')
})
