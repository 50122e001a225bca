import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { refreshCertificatePins } from '../../../../src/agent/push/pin-refresh.ts'
import { KnownServers } from '../../../../src/http/known-servers.ts'
import type { Dialer } from '../../../../src/store/ingest/dial.ts'

const [A, B, C] = ['10.0.0.5', '10.0.0.6', '10.0.0.7']
const fingerprint = (pair: string) => Array.from({ length: 32 }, () => pair).join(':')
const [OLD, NEW, OTHER] = [fingerprint('0A'), fingerprint('0B'), fingerprint('0C')]

let folder: string
let certificates: KnownServers
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'vo-'))
  const silent = () => {}
  const log = { debug: silent, info: silent, warning: silent, error: silent }
  certificates = new KnownServers(join(folder, 'known'), log)
  for (const server of [A, B]) certificates.verifyOrPin(server, OTHER)
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

/** What A and B say of C, and how new their copies are. */
function dialOf(said: Readonly<Record<string, readonly [mark: number, certificate: string]>>): Dialer {
  return async ({ host }) => {
    const [mark, certificate] = said[host] ?? []
    if (mark === undefined) throw new Error('it does not answer')
    const answer = ['OK', String(mark), `${A} ${B} ${C}`, 'id', 'push', `${C} ${certificate}`]
    return { redis: { call: async () => answer, disconnect() {} } as never, secure: true }
  }
}
const look = (dial: Dialer) =>
  refreshCertificatePins([A, B, C], { certificates, dial, port: 6379, requireOwnCluster: () => {} })

test('a server that was installed afresh is known once one says so; the newest copy is believed, and no other', async () => {
  certificates.verifyOrPin(C, OLD)
  expect(() => certificates.verifyOrPin(C, NEW)).toThrow('is not the one of the first time')
  expect(await look(dialOf({ [A]: [7, OLD] }))).toBe(false)
  expect(await look(dialOf({ [A]: [7, OLD], [B]: [9, NEW] }))).toBe(true)
  certificates.verifyOrPin(C, NEW)
  // Whoever has stolen the one of before is vouched for by a replica that was cut off then.
  expect(() => certificates.verifyOrPin(C, OLD)).toThrow('is not the one of the first time')
  expect(await look(dialOf({ [A]: [7, OLD], [B]: [9, NEW] }))).toBe(false)
  expect(() => certificates.verifyOrPin(C, OLD)).toThrow('is not the one of the first time')
})
