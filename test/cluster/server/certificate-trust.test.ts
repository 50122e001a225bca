import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { shortenFingerprint } from '../../../src/base/text/net/fingerprint.ts'
import { parseErrorResponse } from '../../../src/base/text/parse/error-response.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { PinnedPool } from '../../../src/http/client/pinned-pool.ts'
import { readResponseBody, sendRequest } from '../../../src/http/client/request.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { encodeServerReport } from '../../../src/protocol/cluster/peer-report.ts'
import { TestCluster } from '../../support/cluster.ts'
import { tryLogins } from '../../support/cluster-key.ts'
import { configuredServer } from '../../support/server/model/reports.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let directory: string
/** The identity of an impostor at the address of a failed server. */
let rogue: ServerTlsIdentity
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'consent-'))
  rogue = loadOrCreateTlsIdentity(resolvePaths(directory))
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(async () => {
  await cluster.end()
  rmSync(directory, { recursive: true, force: true })
})

const trust = (on: string, server: string, fingerprint: string) =>
  cluster.netq(on, 'config', 'ts', 'trust', 'server', server, 'fingerprint', fingerprint)

test('never trusts an impostor at the address of a failed server, even if add server is repeated', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const lost = cluster.getServer('ts03')
  const pinned = loadOrCreateTlsIdentity(lost.paths).fingerprint
  await cluster.load()
  await lost.kill()
  const server = createServer({ key: rogue.key, cert: rogue.certificate }, (_, reply) =>
    reply.end(JSON.stringify(encodeServerReport(configuredServer(c, [a, b, c])))),
  )
  await new Promise<void>((resolve) => server.listen(PEER_PORT, c, resolve))
  const impostorClient = new PinnedPool({
    identity: rogue,
    localAddress: c,
    connectMs: 60_000,
    maxKeepAliveSockets: 0,
  })
  /** Requests the cluster key as the impostor. */
  const requestKey = async (host: string) => {
    const destination = impostorClient.getDestination(host, PEER_PORT, () => {})
    const reply = await sendRequest(destination, { path: '/v1/join', json: {} })
    return `${reply.statusCode} ${parseErrorResponse(await readResponseBody(reply, 10_000, 'the response')).sentence}`
  }
  const refused = new RegExp(`^403 the certificate of ${c} has changed \\(expected ${pinned}, got `)
  try {
    for (const [name, host] of [
      ['ts01', a],
      ['ts02', b],
    ] as const) {
      expect(await requestKey(host)).toMatch(refused)
      // On a busy machine the first poll may predate the impostor.
      let again = await cluster.addServers(name)
      await until(`${name} has noticed the impostor`, async () => {
        if (again.status === 0) again = await cluster.addServers(name)
        return again.status !== 0
      })
      expect(again).toMatchObject({ status: 1 })
      expect(again.out).toContain('Nothing was changed.')
      expect(again.out).toContain(
        `netq config ts trust server ${c} fingerprint ${shortenFingerprint(rogue.fingerprint)}`,
      )
      expect(await requestKey(host)).toMatch(refused)
    }
    // The operator gives the fingerprint of the real server.
    const mismatch = `Fingerprint mismatch: ${c} presents ${rogue.fingerprint}, which does not start with ${shortenFingerprint(pinned)}. Nothing was changed.`
    expect(await trust('ts01', c, shortenFingerprint(pinned).toLowerCase())).toMatchObject({
      status: 1,
      out: `${mismatch}\n`,
    })
    expect(await requestKey(a)).toMatch(refused)
  } finally {
    impostorClient.close()
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
  await lost.start()
  await cluster.waitUntilHealthy('ts03')
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
})

test('rejects invalid fingerprints and unknown servers, and accepts the pinned fingerprint again', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const { fingerprint } = loadOrCreateTlsIdentity(cluster.getServer('ts03').paths)
  for (const word of ['AB:CD', `${fingerprint}:00`, fingerprint.replaceAll(':', ''), '0G'.repeat(8)]) {
    const { status, err } = await trust('ts01', c, word)
    expect(err).toContain(`\`${word}\` is not a fingerprint of at least 8 bytes`)
    expect(status).toBe(3)
  }
  for (const server of [a, '127.9.9.9']) {
    const { status, err } = await trust('ts01', server, fingerprint)
    expect(err).toContain(`${server} is not a configured peer of this server. Nothing was changed.`)
    expect(status).toBe(1)
  }
  expect(await trust('ts01', c, fingerprint)).toMatchObject({
    status: 0,
    out: `The certificate of ${c} is already trusted.\nIt is also trusted on ${b}.\n`,
  })
  await cluster.getServer('ts02').kill()
  const alone = await trust('ts01', c, fingerprint)
  expect(alone.out).toContain(
    `Could not update ${b}: cts-auth on ${b} is not running. Run the same command there.`,
  )
  expect(alone.status).toBe(2)
  const unseen = await trust('ts01', b, fingerprint)
  expect(unseen.out).toContain(`Cannot retrieve the certificate of ${b}: cts-auth on ${b} is not running.`)
  expect(unseen.status).toBe(1)
  await cluster.getServer('ts02').start()
  await until('all servers are healthy', () => cluster.allOk(cluster.getServer('ts01')))
})

test('a replica and then the master rejoin at their old addresses after losing their disks', async () => {
  for (const name of ['ts03', 'ts01']) await loseDiskAndRejoin(name)
})

async function loseDiskAndRejoin(name: string): Promise<void> {
  await cluster.load()
  const lost = cluster.getServer(name)
  await lost.kill()
  const other = name === 'ts01' ? 'ts02' : 'ts01'
  await until('the remaining servers have a master', async () =>
    (await cluster.showServers(other)).some((l) => / master .* ok$/.test(l)),
  )
  const lostSecrets = readSecrets(lost.paths)!
  rmSync(lost.paths.root, { recursive: true, force: true })
  await lost.start()
  // The peers reject its new certificate, so it prints the trust command to run on one of them.
  let command = ''
  await until('it prints the trust command', async () => {
    const { status, out } = await cluster.addServers(name)
    command = /netq (config ts trust server \S+ fingerprint \S+)$/m.exec(out)?.[1] ?? ''
    return status === 1 && command !== ''
  })
  // The peer may still consider the server unreachable.
  await until(`${other} prints the same command`, async () =>
    (await cluster.addServers(other)).out.includes(`netq ${command}`),
  )
  const trusted = await cluster.netq(other, ...command.split(' '))
  const third = cluster.servers.find((server) => server !== lost && server.name !== other)!
  expect(trusted).toMatchObject({
    status: 0,
    out: `The new certificate of ${lost.address} is now trusted.\nIt is also trusted on ${third.address}.\n`,
  })
  await until('the key on the lost disk is revoked', async () => {
    expect(await tryLogins(cluster.servers, lostSecrets)).toEqual(['rejected'])
    return true
  })
  await cluster.waitUntilHealthy(name)
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
}
