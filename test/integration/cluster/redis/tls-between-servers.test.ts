import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { endChild } from '../../../../lab/util/child.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../../../src/cluster/pki/service-certificates.ts'
import { parseFieldPairs } from '../../../../src/cluster/redis/admin-connections.ts'
import { REDIS_PORT, SENTINEL_PORT, toTlsPort } from '../../../../src/store/client/constants.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { connect } from '../../../support/connection.ts'

/**
 * The behavior of Redis and Sentinel that keeps new clusters from using TLS between the servers while the
 * standard ports serve clear text (decision 27). One Sentinel monitors the same Redis on each of its ports.
 */
const [host] = freshAddresses()
const children: ChildProcess[] = []
let root: string

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'tb-'))
  const paths = resolvePaths(root)
  ensureRedisCertificate(paths, loadOrCreateTlsIdentity(paths))
  const start = (port: number, lines: readonly string[], ...flags: string[]) => {
    const config = join(root, `${port}.conf`)
    const common = [
      ...[`bind ${host}`, 'protected-mode no', `dir ${root}`, `port ${port}`, `tls-port ${toTlsPort(port)}`],
      ...[`tls-cert-file ${paths.storeCertificate}`, `tls-key-file ${paths.storeKey}`],
      ...[`tls-ca-cert-file ${paths.identityCertificate}`, 'tls-auth-clients no', 'tls-replication yes'],
    ]
    writeFileSync(config, `${[...common, ...lines].join('\n')}\n`)
    children.push(spawn('redis-server', [config, ...flags], { stdio: 'ignore' }))
  }
  start(REDIS_PORT, ['save ""'])
  const monitors = [
    `sentinel monitor standard-port ${host} ${REDIS_PORT} 2`,
    'sentinel down-after-milliseconds standard-port 500',
    `sentinel monitor tls-port ${host} ${toTlsPort(REDIS_PORT)} 2`,
  ]
  start(SENTINEL_PORT, monitors, '--sentinel')
})
afterAll(async () => {
  await Promise.all(children.map((child) => endChild(child)))
  rmSync(root, { recursive: true, force: true })
})

async function callInClearText(port: number, command: string, ...args: string[]): Promise<unknown> {
  const redis = await connect({ host, port })
  return redis.call(command, ...args).finally(() => redis.disconnect())
}

const readMaster = async (name: string) =>
  parseFieldPairs((await callInClearText(SENTINEL_PORT, 'SENTINEL', 'MASTER', name)) as string[])

test('a Sentinel that uses TLS cannot monitor a Redis on its clear-text port', async () => {
  await expect.poll(() => callInClearText(REDIS_PORT, 'PING')).toBe('PONG')
  await expect.poll(async () => (await readMaster('tls-port')).get('runid')).toMatch(/^[0-9a-f]{40}$/)
  await expect.poll(async () => (await readMaster('standard-port')).get('flags')).toContain('s_down')
  expect((await readMaster('standard-port')).get('runid')).toBe('')
})

test('a Sentinel that monitors the TLS port sends clear-text clients to that port', async () => {
  const findMaster = () => callInClearText(SENTINEL_PORT, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'tls-port')
  await expect.poll(findMaster).toEqual([host, String(toTlsPort(REDIS_PORT))])
  await expect.poll(() => callInClearText(REDIS_PORT, 'PING')).toBe('PONG')
  await expect(callInClearText(toTlsPort(REDIS_PORT), 'PING')).rejects.toThrow()
})
