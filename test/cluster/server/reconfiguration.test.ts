import { rmSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { TestCluster } from '../../support/cluster.ts'
import { tryLogins } from '../../support/cluster-key.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
const form = async () => {
  cluster = new TestCluster()
  await cluster.form()
}

/** The expected `show server` rows of a healthy cluster. */
function healthyRows(master: string, order: readonly string[]): string[] {
  return [...order].sort().map((ip) => `${ip} ${ip === master ? 'master' : 'replica'} ${master} ok`)
}

/** Waits until `show server` prints exactly these rows. */
async function waitForRows(name: string, lines: readonly string[]): Promise<void> {
  await until(`${name} shows it`, async () => {
    expect(await cluster.showServers(name)).toEqual(lines)
    return true
  })
}

describe('switching the master by reordering the server list', () => {
  beforeAll(form)
  afterAll(() => cluster.end())

  test('can be repeated on every server, as the NetQ 1.2 HA guide instructs', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    expect((await cluster.addServers('ts01', [b, a, c])).status).toBe(0)
    for (const name of ['ts02', 'ts03']) {
      const again = await cluster.addServers(name, [b, a, c])
      expect(again).toMatchObject({ status: 0, err: '' })
      expect(again.out).toContain(`${b} is the master. Nothing was changed.`)
    }
    for (const name of ['ts01', 'ts02', 'ts03']) await waitForRows(name, healthyRows(b, [b, a, c]))
  })

  test('is rejected if the new master is down', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.getServer('ts01').kill()
    await until('the server is shown as unreachable', async () =>
      /unreachable/.test((await cluster.showServers('ts02'))[0]!),
    )
    const { status, out } = await cluster.addServers('ts02', [a, b, c])
    expect(out).toContain(
      `${a} cannot become the master: cts-auth on ${a} is not running. Nothing was changed.`,
    )
    expect(status).toBe(1)
    await until('nothing has changed', async () => {
      const lines = await cluster.showServers('ts02')
      return lines[1] === `${b} master ${b} ok` && lines[2] === `${c} replica ${b} ok`
    })
  })
})

describe('replacing a server', () => {
  beforeEach(form)
  afterEach(() => cluster.end())

  test('replaces a stopped replica as the NetQ 1.2 HA guide instructs, revokes its passwords and keeps it out', async () => {
    const [a, b] = cluster.addresses as [string, string, string]
    await cluster.load()
    const fresh = await cluster.newServer('ts04')
    await cluster.getServer('ts03').kill()
    const order = [a, b, fresh.address]
    expect((await cluster.addServers('ts01', order)).out).toContain(
      `Now run the same command on ${fresh.address}`,
    )
    expect((await cluster.addServers('ts02', order)).status).toBe(0)
    expect((await cluster.addServers('ts04', order)).status).toBe(0)
    for (const name of ['ts01', 'ts02', 'ts04']) await waitForRows(name, healthyRows(a, order))
    const members = ['ts01', 'ts02', 'ts04'].map((name) => cluster.getServer(name))
    expect(await tryLogins(members, readSecrets(cluster.getServer('ts03').paths)!)).toEqual(['rejected'])
    await cluster.getServer('ts03').start()
    await until('ts03 knows that it was replaced', async () => {
      expect(await cluster.showServers('ts03')).toEqual([
        `${cluster.addresses[2]} master ${cluster.addresses[2]} ok`,
      ])
      return true
    })
    await cluster.waitUntilHealthy('ts01')
    expect(await cluster.findViolations(['ts01', 'ts02', 'ts04'])).toBe('')
  })

  test('replaces the master in one command, with a switchover first', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
    const fresh = await cluster.newServer('ts04')
    const order = [b, c, fresh.address]
    await cluster.addServers('ts04', order)
    const { status, out } = await cluster.addServers('ts02', order)
    expect(out).toContain(`The current master is ${a}; the new master will be ${b}`)
    expect(out).toContain(`${fresh.address} replaces ${a}.`)
    expect(status).toBe(0)
    await waitForRows('ts02', healthyRows(b, order))
    expect(await cluster.findViolations(['ts02', 'ts03', 'ts04'])).toBe('')
  })
})

test('a replica and then the master rejoin at their old addresses after losing their disks', async () => {
  await form()
  onTestFinished(() => cluster.end())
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
