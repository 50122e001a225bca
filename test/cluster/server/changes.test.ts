import { rmSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
const form = async () => {
  cluster = new TestCluster()
  await cluster.form()
}

/** All that the three say when it is in order: this master, in this order. */
function inOrder(master: string, order: readonly string[]): string[] {
  return [...order].sort().map((ip) => `${ip} ${ip === master ? 'master' : 'replica'} ${master} ok`)
}

/** Waits until a server says just this. */
async function shows(name: string, lines: readonly string[]): Promise<void> {
  await until(`${name} shows it`, async () => {
    expect(await cluster.showServers(name)).toEqual(lines)
    return true
  })
}

describe('changing the master by a new order', () => {
  beforeAll(form)
  afterAll(() => cluster.end())

  test('is harmless on every server, as the page has it, and says what is so', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    expect((await cluster.addServers('ts01', [b, a, c])).status).toBe(0)
    for (const name of ['ts02', 'ts03']) {
      const again = await cluster.addServers(name, [b, a, c])
      expect(again).toMatchObject({ status: 0, err: '' })
      expect(again.out).toContain(`${b} is the master. Nothing was changed.`)
    }
    for (const name of ['ts01', 'ts02', 'ts03']) await shows(name, inOrder(b, [b, a, c]))
  })

  test('to a server that is down is refused, and nothing changes', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.getServer('ts01').kill()
    await until('it is seen', async () => /unreachable/.test((await cluster.showServers('ts02'))[0]!))
    const { status, out } = await cluster.addServers('ts02', [a, b, c])
    expect(out).toContain(`${a} cannot be the master: cts-auth on ${a} is not running. Nothing was changed.`)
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

  test('a replica, as the page has it: off, then the command on every server; what was replaced stays out', async () => {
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
    for (const name of ['ts01', 'ts02', 'ts04']) await shows(name, inOrder(a, order))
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

  test('the master itself, in one command: it hands over first', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    await cluster.load()
    const fresh = await cluster.newServer('ts04')
    const order = [b, c, fresh.address]
    await cluster.addServers('ts04', order)
    const { status, out } = await cluster.addServers('ts02', order)
    expect(out).toContain(`${a} is the master now; ${b} is to be the master`)
    expect(out).toContain(`${fresh.address} takes the place of ${a}.`)
    expect(status).toBe(0)
    await shows('ts02', inOrder(b, order))
    expect(await cluster.findViolations(['ts02', 'ts03', 'ts04'])).toBe('')
  })
})

test('a replica, and then the master, whose disk was lost, comes back under its old address', async () => {
  await form()
  onTestFinished(() => cluster.end())
  for (const name of ['ts03', 'ts01']) await losesItsDisk(name)
})

async function losesItsDisk(name: string): Promise<void> {
  await cluster.load()
  const lost = cluster.getServer(name)
  await lost.kill()
  const other = name === 'ts01' ? 'ts02' : 'ts01'
  await until('the others go on', async () =>
    (await cluster.showServers(other)).some((l) => / master .* ok$/.test(l)),
  )
  rmSync(lost.paths.root, { recursive: true, force: true })
  await lost.start()
  // The others do not know it by its new certificate: it says what is to be typed on one of them.
  let typed = ''
  await until('it is told what to do', async () => {
    const { status, out } = await cluster.addServers(name)
    typed = /netq (config ts trust server \S+ fingerprint \S+)$/m.exec(out)?.[1] ?? ''
    return status === 1 && typed !== ''
  })
  // It may still take the server for one that is away.
  await until(`${other} says the same`, async () =>
    (await cluster.addServers(other)).out.includes(`netq ${typed}`),
  )
  const believed = await cluster.netq(other, ...typed.split(' '))
  const third = cluster.servers.find((one) => one !== lost && one.name !== other)!
  expect(believed).toMatchObject({
    status: 0,
    out: `The new certificate of ${lost.address} is believed from now on.\n${third.address} believes it too.\n`,
  })
  await cluster.waitUntilHealthy(name)
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
}
