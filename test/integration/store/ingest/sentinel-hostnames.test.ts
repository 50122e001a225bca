import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { dialLabServer } from '../../../../lab/cluster/store-client.ts'
import { endChild } from '../../../../lab/util/child.ts'
import { SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../../../../src/store/client/constants.ts'
import { MasterFinder } from '../../../../src/store/ingest/master-discovery.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { connect } from '../../../support/connection.ts'
import { listTlsSettings } from '../../../support/redis-tls.ts'
import { until } from '../../../support/until.ts'

/** `localhost` is the only name that resolves everywhere, so the master avoids the standard port. */
const MASTER = '127.0.0.1'
const PORT = 16_391

function startRedis(port: number, lines: readonly string[], ...args: string[]): void {
  const directory = createTempDir()
  const config = join(directory, 'redis.conf')
  writeFileSync(config, [`dir ${directory}`, ...listTlsSettings(directory, port), ...lines, ''].join('\n'))
  const child = spawn('redis-server', [config, ...args], { stdio: 'ignore' })
  onTestFinished(() => endChild(child))
}

test('finds a master that a real Sentinel and replica report by hostname, and dials its address', async () => {
  const [replica] = freshAddresses()
  const common = ['save ""', 'repl-diskless-sync-delay 0', 'protected-mode no']
  startRedis(PORT, [`bind ${MASTER}`, ...common])
  await until('the master listens', async () => {
    ;(await connect({ host: MASTER, port: PORT })).disconnect()
    return true
  })
  startRedis(PORT, [`bind ${replica}`, `replicaof localhost ${PORT}`, ...common])
  const monitor = `monitor ${SENTINEL_MASTER_NAME} localhost ${PORT} 1`
  const settings = ['resolve-hostnames yes', 'announce-hostnames yes', monitor].map((s) => `sentinel ${s}`)
  startRedis(SENTINEL_PORT, [`bind ${replica}`, ...settings], '--sentinel')
  await until('Sentinel reports the name', async () => {
    const sentinel = await connect({ host: replica, port: SENTINEL_PORT })
    const reply = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', SENTINEL_MASTER_NAME)
    sentinel.disconnect()
    return (reply as string[])[0] === 'localhost'
  })
  await until('the replica follows the master', async () => {
    const redis = await connect({ host: replica, port: PORT })
    const role = await redis.role().finally(() => redis.disconnect())
    return role[3] === 'connected'
  })

  const dialed = new Set<string>()
  // With one server only Sentinel can lead to the master. With both, the replica's ROLE confirms it.
  for (const servers of [[replica], [replica, MASTER]]) {
    const finder = new MasterFinder(servers, PORT, (endpoint) => {
      if (endpoint.host === MASTER && endpoint.port !== PORT) throw new Error('it runs no Sentinel')
      dialed.add(endpoint.host)
      return dialLabServer(endpoint)
    })
    onTestFinished(() => finder.close())
    await until('the master is found', async () => {
      const { ip, redis } = await finder.find()
      redis.disconnect()
      return ip === MASTER
    })
    expect((await finder.checkOtherServers(MASTER)).agree).toBe(true)
  }
  expect([...dialed].sort()).toEqual([MASTER, replica].sort())
})
