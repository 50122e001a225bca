import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { waitForAofFlush } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { startOneLinkNode } from '../../support/one-link-node.ts'
import { until } from '../../support/until.ts'

// Each test continues on the servers that the previous one left, unless it needs new ones.
let cluster: TestCluster
async function startServers(): Promise<void> {
  cluster = new TestCluster()
  await cluster.start()
}
beforeAll(startServers)
afterAll(() => cluster.end())

const showServers = (name: string) => cluster.showServers(name)
const addServers = (name: string, args?: readonly string[]) => cluster.addServers(name, args)

describe('formation', () => {
  test('rejects an invalid server list with a one-line error and changes nothing', async () => {
    await until('ts01 is ok', async () => (await showServers('ts01'))[0]!.endsWith(' ok'))
    const before = await showServers('ts01')
    for (const [args, message] of [
      [['ts01', '127.0.0.6', '127.0.0.7'], /ts01 is not an IP address\. You cannot use DNS names here/],
      [['127.0.0.5', '127.0.0.5', '127.0.0.7'], /127\.0\.0\.5 is listed twice/],
      [['127.0.0.5', '127.0.0.6'], /2 addresses were given, but a cluster needs exactly three/],
      [['127.0.0.5', '127.0.0.6', '127.0.0.7', '127.0.0.8'], /4 addresses were given/],
      [['127.0.0.5', '127.0.0.6', '127.0.0.7'], /None of .* is an address of this server/],
    ] as const) {
      const { status, err, out } = await addServers('ts01', args)
      expect(out).toBe('')
      expect(err).toMatch(message)
      expect(err).toMatch(/Nothing was changed/)
      expect(err.trim().split('\n')).toHaveLength(1)
      expect(status).toBe(1)
      expect(await showServers('ts01')).toEqual(before)
    }
  })

  test('completes once the operator corrects a wrong order and mismatched server lists', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await Promise.all(['ts01', 'ts02', 'ts03'].map((name) => cluster.waitUntilStandalone(name)))
    const netq = (name: string, line: string) => cluster.netq(name, ...line.split(' '))
    const expectRefusal = async (name: string, order: readonly string[], text: string) => {
      const before = await showServers(name)
      expect(await addServers(name, order)).toMatchObject({ status: 1, out: expect.stringContaining(text) })
      expect(await showServers(name)).toEqual(before)
    }
    await cluster.getServer('ts01').ensureNetqd()
    const node = startOneLinkNode(cluster, 'leaf01', join(cluster.folder, 'leaf01'), 'eth0', [a])
    await until('ts01 has its data', () => node.acknowledged() > 0)
    await node.stop()
    await expectRefusal('ts01', [b, a, c], `netq config ts add server ${a} ${b} ${c}`)
    await addServers('ts02', [b, a, c])
    await expectRefusal('ts01', [b, a, c], `${a} is in use`)
    const other = await addServers('ts01')
    expect(other.out).toContain(`${b} has a different server list: ${b} ${a} ${c}.`)
    expect(other.status).toBe(1)

    const channel = 'add channel slack lab webhook https://127.0.0.1:1/hook'
    expect(await netq('ts03', channel)).toMatchObject({ status: 0 })
    await expectRefusal('ts03', [a, b, c], `${c} is in use: joining would discard its 1 channel`)
    expect(await netq('ts01', channel)).toMatchObject({ status: 0 })
    await addServers('ts02')
    expect((await addServers('ts03')).out).toContain(`HA mode is on: ${a} is the master`)
    await expect.poll(async () => (await netq('ts02', 'show agents')).out).toContain('leaf01')
  })

  test.each([
    ['ts03', 'ts01', 'ts02'],
    ['ts02', 'ts03', 'ts01'],
  ])('makes the first address the master when run on %s, %s and %s without waiting', async (...names) => {
    await cluster.end()
    await startServers()
    const [a, b, c] = cluster.addresses
    await Promise.all(names.map((name) => cluster.waitUntilResponsive(name)))
    const first = await addServers(names[0]!)
    expect(first.out).toContain('1 of 3 servers are configured.')
    expect((await addServers(names[1]!)).out).toContain('2 of 3 servers are configured.')
    const last = await addServers(names[2]!)
    expect(last).toMatchObject({ status: 0, err: '' })
    expect(last.out).toContain(`HA mode is on: ${a} is the master, ${b} and ${c} are its replicas.`)
    for (const name of names) {
      await until(`${name} shows the same`, async () => {
        expect(await showServers(name)).toEqual([
          `${a} master ${a} ok`,
          `${b} replica ${a} ok`,
          `${c} replica ${a} ok`,
        ])
        return true
      })
    }
  })
})

describe('after a crash', () => {
  test('the old master rejoins as a replica on all three servers', async () => {
    const [a, b, c] = cluster.addresses
    const old = cluster.getServer('ts01')
    await old.kill()
    await until('another server is the master', async () =>
      (await showServers('ts02')).some((line) => /master .* ok$/.test(line)),
    )
    await until('the old master is shown as unreachable', async () => {
      const [first] = await showServers('ts02')
      expect(first).toMatch(`${a} replica`)
      expect(first).toMatch('unreachable: cts-auth')
      return true
    })
    await old.start()
    await until('all are ok', () => cluster.allOk(old))
    const master = (await showServers('ts01')).find((line) => / master /.test(line))!.split(' ')[0]!
    expect([b, c]).toContain(master)
    for (const { name } of cluster.servers) {
      await until(`${name} shows the same`, async () => {
        const lines = cluster.addresses.map(
          (ip) => `${ip} ${ip === master ? 'master' : 'replica'} ${master} ok`,
        )
        expect(await showServers(name)).toEqual(lines)
        return true
      })
    }
  })

  test('a master that restarts immediately does not become a second, stale master', async () => {
    const server = await cluster.master()
    await server.kill()
    await server.start()
    await until('all are ok', () => cluster.allOk(cluster.getServer('ts02')))
    const masters = (await showServers('ts02')).filter((line) => / master /.test(line))
    expect(masters).toHaveLength(1)
  })

  test('all three servers recover their data after a power loss', async () => {
    await cluster.netq(undefined, 'config', 'add', 'server', ...cluster.addresses)
    await cluster.netq(undefined, 'config', 'restart', 'agent')
    const count = async () => (await cluster.netq('ts03', 'show', 'interfaces', 'count')).out
    await until('the agent is shown', async () => /records: [1-9]/.test(await count()))
    const before = await count()
    await cluster.nodeServices.stop('netq-agent')
    for (const server of cluster.servers) await waitForAofFlush(server)
    await Promise.all(cluster.servers.map((server) => server.kill()))
    await Promise.all(cluster.servers.map((server) => server.start()))
    await until('all are ok', () => cluster.allOk(cluster.getServer('ts03')))
    expect(await count()).toBe(before)
  })
})
