import { X509Certificate } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { PeerCaBundle } from '../../../../src/cluster/control/act/peer-ca-bundle.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { startStore } from '../../../support/redis.ts'

test("a Redis that did not respond when a member's certificate arrived still replicates from that member", async () => {
  const [local, peer] = await Promise.all([startStore(), startStore()])
  onTestFinished(async () => void (await Promise.all([local.stop(), peer.stop()])))
  const bundle = new PeerCaBundle({
    paths: local.paths,
    state: { pin: () => peer.identity.fingerprint },
    local: { redis: async () => local.admin },
    peers: { certificates: new Map([[peer.address, new X509Certificate(peer.identity.certificate)]]) },
    log: createLog('test', 'error'),
  })
  const update = (redis, peers) =>
    bundle.update({ mine: { certificate: local.identity.certificate, redis }, peers: new Map(peers) })
  await update({}, [])
  expect(await update(undefined, [[peer.address, {}]])).toBe(true)
  expect(await update({}, [[peer.address, {}]])).toBe(false)
  await local.admin.replicaof(peer.address, REDIS_PORT)
  await expect.poll(() => local.admin.info('replication')).toContain('master_link_status:up')

  rmSync(local.paths.peerCaBundle)
  await update({}, [[peer.address, {}]])
  expect(readFileSync(local.paths.peerCaBundle, 'utf8')).toContain(peer.identity.certificate.trim())
})
