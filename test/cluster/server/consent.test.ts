import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { PinnedHttpsClient, readResponseBody } from '../../../src/http/pinned-client.ts'
import { PEER_PORT } from '../../../src/model/protocol/peer.ts'
import { encodeServerReport } from '../../../src/model/protocol/peer-report.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { loadIdentity, type ServerIdentity } from '../../../src/server/pki/identity.ts'
import { shortenFingerprint } from '../../../src/text/net/fingerprint.ts'
import { parseProblem } from '../../../src/text/parse/problem.ts'
import { TestCluster } from '../../support/cluster.ts'
import { told } from '../../support/server/model/reports.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let folder: string
/** Of who takes the address of a lost server. */
let rogue: ServerIdentity
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'consent-'))
  rogue = loadIdentity(resolvePaths(folder))
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(async () => {
  await cluster.end()
  rmSync(folder, { recursive: true, force: true })
})

const trust = (on: string, server: string, fingerprint: string) =>
  cluster.netq(on, 'config', 'ts', 'trust', 'server', server, 'fingerprint', fingerprint)

test('who takes the address of a lost server is never believed, whatever an operator repeats', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const lost = cluster.getServer('ts03')
  const known = loadIdentity(lost.paths).fingerprint
  await cluster.load()
  await lost.kill()
  const server = createServer({ key: rogue.key, cert: rogue.certificate }, (_, reply) =>
    reply.end(JSON.stringify(encodeServerReport(told(c, [a, b, c])))),
  )
  await new Promise<void>((resolve) => server.listen(PEER_PORT, c, resolve))
  const knocks = new PinnedHttpsClient({
    identity: rogue,
    localAddress: c,
    connectMs: 60_000,
    maxKeepAliveSockets: 0,
  })
  /** It asks for the cluster's key. */
  const knock = async (host: string) => {
    const { response } = knocks.request({
      host,
      port: PEER_PORT,
      path: '/v1/join',
      body: '{}',
      verifyCertificate: () => {},
    })
    const answer = await response
    return `${answer.statusCode} ${parseProblem(await readResponseBody(answer, 10_000, 'it answered')).sentence}`
  }
  const refused = new RegExp(`^403 the certificate of ${c} is not the known one \\(${known}\\) but `)
  try {
    for (const [name, host] of [
      ['ts01', a],
      ['ts02', b],
    ] as const) {
      expect(await knock(host)).toMatch(refused)
      // On a busy machine its first look is older than who answers there now.
      let again = await cluster.addServers(name)
      await until(`${name} has seen who answers there`, async () => {
        if (again.status === 0) again = await cluster.addServers(name)
        return again.status !== 0
      })
      expect(again).toMatchObject({ status: 1 })
      expect(again.out).toContain('Nothing was changed.')
      expect(again.out).toContain(
        `netq config ts trust server ${c} fingerprint ${shortenFingerprint(rogue.fingerprint)}`,
      )
      expect(await knock(host)).toMatch(refused)
    }
    // The operator names the certificate that the real one has.
    const differs = `${c} shows ${rogue.fingerprint}, which does not begin with ${shortenFingerprint(known)}. Nothing was changed.`
    expect(await trust('ts01', c, shortenFingerprint(known).toLowerCase())).toMatchObject({
      status: 1,
      out: `${differs}\n`,
    })
    expect(await knock(a)).toMatch(refused)
  } finally {
    knocks.close()
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
  await lost.start()
  await cluster.waitUntilHealthy('ts03')
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
})

test('what names no certificate, or no other server, is refused; naming the known one again is harmless', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const { fingerprint } = loadIdentity(cluster.getServer('ts03').paths)
  for (const word of ['AB:CD', `${fingerprint}:00`, fingerprint.replaceAll(':', ''), '0G'.repeat(8)]) {
    const { status, err } = await trust('ts01', c, word)
    expect(err).toContain(`\`${word}\` is not the first 8 pairs, or more, of a fingerprint`)
    expect(status).toBe(3)
  }
  for (const server of [a, '127.9.9.9']) {
    const { status, err } = await trust('ts01', server, fingerprint)
    expect(err).toContain(`This server was told of no other server ${server}. Nothing was changed.`)
    expect(status).toBe(1)
  }
  expect(await trust('ts01', c, fingerprint)).toMatchObject({
    status: 0,
    out: `The certificate of ${c} is the known one already.\n${b} believes it too.\n`,
  })
  await cluster.getServer('ts02').kill()
  const alone = await trust('ts01', c, fingerprint)
  expect(alone.out).toContain(
    `${b} was not told: cts-auth on ${b} is not running. Run the same command there.`,
  )
  expect(alone.status).toBe(2)
  const unseen = await trust('ts01', b, fingerprint)
  expect(unseen.out).toContain(`The certificate of ${b} cannot be seen: cts-auth on ${b} is not running.`)
  expect(unseen.status).toBe(1)
  await cluster.getServer('ts02').start()
  await until('all are in order', () => cluster.allOk(cluster.getServer('ts01')))
})
