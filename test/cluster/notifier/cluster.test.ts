import { once } from 'node:events'
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, onTestFinished, test } from 'vitest'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { readProxyEnvironment } from '../../../src/notifier/proxy-environment.ts'
import { readNotifierStatus } from '../../../src/notifier/status-file.ts'
import { FakeNodes } from '../../support/fake-nodes.ts'
import { createSelfSigned } from '../../support/notifier/certificate.ts'
import { NotifyingCluster } from '../../support/notifier/notifying-cluster.ts'
import { SECRET, type WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

let cluster: NotifyingCluster
let receiver: WebhookReceiver
let nodes: FakeNodes | undefined

afterEach(async () => {
  await nodes?.stop()
  nodes = undefined
  await cluster.end()
})

function startCluster(size: 1 | 3 = 3): Promise<void> {
  cluster = new NotifyingCluster(size)
  receiver = cluster.receiver
  return cluster.form()
}

const config = (name: string, ...words: string[]) => cluster.netq(name, 'config', 'ts', ...words)
const fileOf = (name: string) => cluster.getServer(name).paths.netqConfig

async function sendLinkEvents(name: string): Promise<void> {
  const words = ['add', 'filter', 'links', 'rule', 'type', 'Link', 'output', 'hook']
  expect(await cluster.netq(name, ...words)).toMatchObject({ status: 0, err: '' })
  await cluster.waitForConfigText('links')
}

/**
 * Adds a fake Alertmanager with a CA file that exists only for the command, and tests it from another server.
 */
async function expectCaFileReplicated(): Promise<void> {
  const identity = createSelfSigned()
  const fake = createServer(identity, (request, reply) => request.resume().on('end', () => reply.end()))
  await once(fake.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void fake.close())
  const url = `https://127.0.0.1:${(fake.address() as AddressInfo).port}`
  const file = `${fileOf('ts02')}.pem`
  const add = (...urls: string[]) =>
    cluster.netq(
      'ts02',
      'add',
      'channel',
      'alertmanager',
      'am',
      'url',
      ...urls,
      'token',
      'made-up-token',
      'ca',
      file,
    )
  expect((await add(url)).err).toMatch(/cannot read .*Nothing was changed/s)
  writeFileSync(file, identity.key)
  expect((await add(url)).err).toMatch(/must not contain a private key\nNothing was changed/)
  writeFileSync(file, identity.cert)
  expect(await add(url, 'https://127.0.0.1:1')).toMatchObject({ status: 0, err: '' })
  expect((await cluster.netq('ts01', 'test', 'channel', 'am')).err).toContain(
    '1 of 2 Alertmanagers: cannot connect to 127.0.0.1:1 (ECONNREFUSED)',
  )
  expect(await add(url, `${url}/second`)).toMatchObject({ status: 0, err: '' })
  rmSync(file)
  await cluster.waitForConfigText(`${url}/second`)
  expect(await cluster.netq('ts03', 'test', 'channel', 'am')).toMatchObject({ status: 0, err: '' })
  expect((await cluster.netq('ts03', 'show', 'channels')).out).toMatch(
    /^am .*token: \(hidden\), ca: CN=Example CA/m,
  )
  expect(await cluster.netq('ts03', 'del', 'notifier', 'alertmanager', 'am')).toMatchObject({ status: 0 })
  expect(readProxyEnvironment(cluster.getServer('ts03').paths)).toBeDefined()
}

describe('notifier in a cluster', () => {
  test('loses none of 1,000 events when the master is killed, and repeats at most one batch', async () => {
    await startCluster()
    await cluster.addWebhook('ts02')
    await sendLinkEvents('ts02')
    await cluster.waitForBaseline()
    nodes = await FakeNodes.start(cluster, 10, 100)
    const wanted = new Set<string>()
    for (let i = 0; i < 100; i++) {
      for (const [n, node] of nodes.nodes.entries()) {
        node.set(i, 'down')
        wanted.add(`Link leaf${String(n + 1).padStart(2, '0')} swp${i + 1}`)
      }
      if (i === 60) await cluster.getServer('ts01').kill()
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
    const links = () => receiver.events.filter(({ type }) => type === 'Link')
    await until('all events arrive', () => {
      const reported = new Set(links().map(({ subject }) => subject))
      const missing = [...wanted].filter((subject) => !reported.has(subject))
      if (missing.length > 0) throw new Error(`${missing.length} are missing, e.g. ${missing[0]}`)
      return true
    })
    expect(new Set(links().map(({ id }) => id)).size).toBe(wanted.size)
    expect(receiver.repeats).toBeLessThanOrEqual(500)
    expect(receiver.badSignatures).toBe(0)
    process.stdout.write(`1000 events, master killed: 0 missing, ${receiver.repeats} repeated\n`)
    await cluster.waitForEvent('the failover is reported', /^CLUSTER: the master changed from/)
    await until('the log files of the servers have all', () => {
      const log = cluster.servers.map(({ paths }) => readFileIfExists(paths.notifierLog) ?? '').join('')
      return [...wanted].every((subject) => log.includes(` ${subject.replace('Link ', 'LINK: ')}: `))
    })
  })

  test('shares one configuration, whether edited by command or by hand on any server', async () => {
    await startCluster()
    await cluster.addWebhook('ts02')
    const text = readFileSync(fileOf('ts03'), 'utf8')
    writeFileSync(
      fileOf('ts03'),
      `# by hand\n${text}notifier-filters:\n  - {name: by hand, rule: {type: Fan}, output: [None]}\n`,
    )
    await cluster.waitForConfigText('by hand')
    expect(readFileSync(fileOf('ts03'), 'utf8')).toContain('# by hand')
    let shown = await cluster.netq('ts01', 'show', 'channels')
    await until('the notifier has loaded the integration', async () => {
      shown = await cluster.netq('ts01', 'show', 'channels')
      return /^hook +webhook +INFO +url: \(hidden\), secret: \(hidden\) +(ok|nothing sent yet)/m.test(
        shown.out,
      )
    })
    // A master whose netqd was slow to start gets the alerts back later.
    await expect
      .poll(async () => (await cluster.netq('ts01', 'show', 'channels')).out)
      .toContain('netq-notifier is running; this server is the master and is sending notifications.')
    expect(shown.out).toMatch(/^by hand +type: Fan +None/m)
    const json = (await cluster.netq('ts01', 'show', 'channels', 'json')).out
    expect(JSON.parse(json).settings.filters[0].name).toBe('by hand')
    for (const text of [shown.out, json]) {
      expect(text).not.toContain(SECRET)
      expect(text).not.toContain(receiver.url)
    }

    appendFileSync(fileOf('ts01'), 'notifier-silences:\n  - {name: x, ruel: {}}\n')
    await until('the error is shown with its line', async () => {
      const { out } = await cluster.netq('ts01', 'show', 'channels')
      return /netq\.yml, line \d+: .*unknown key `ruel`/.test(out)
    })
    const refused = await cluster.netq('ts01', 'add', 'notifier', 'loglevel', 'debug')
    expect(refused.status).toBe(1)
    expect(refused.err).toMatch(/line \d+: .*ruel[\s\S]*Nothing was changed/)
    expect((await cluster.netq('ts02', 'show', 'channels')).out).toMatch(/^by hand/m)
    writeFileSync(fileOf('ts01'), readFileSync(fileOf('ts02'), 'utf8'))

    const unknown = await cluster.netq('ts02', 'add', 'filter', 'a', 'output', 'nobody')
    expect(unknown).toMatchObject({ status: 1, out: '' })
    expect(unknown.err).toContain('nobody')
    expect((await cluster.netq('ts02', 'del', 'notifier', 'slack', 'x')).err).toContain('Unknown slack x')

    await expectCaFileReplicated()
  })

  test('recovers from a failing receiver, and supports silences, explain and test', async () => {
    await startCluster(1)
    await cluster.addWebhook('ts01')
    await sendLinkEvents('ts01')
    nodes = await FakeNodes.start(cluster, 2, 3)
    receiver.answer = () => 503
    const [first, second] = nodes.nodes as [FakeNodes['nodes'][0], FakeNodes['nodes'][0]]
    first.set(0, 'down')
    const log = cluster.getServer('ts01').paths.notifierLog
    await until('the log file has it', () =>
      /LINK: leaf01 swp1: state changed/.test(readFileIfExists(log) ?? ''),
    )
    expect(readFileSync(log, 'utf8')).toMatch(
      /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}\+00:00 \S+ netq-notifier\[\d+\]: ERROR: filter#links: LINK: leaf01 swp1: /m,
    )
    await until('the failure is shown', async () => {
      const { out } = await cluster.netq('ts01', 'show', 'channels')
      if (!/^hook .* failing for \d+s: .*503/m.test(out)) throw new Error(out)
      return true
    })
    receiver.answer = () => 200
    await cluster.waitForEvent('the event arrives', /^LINK: leaf01 swp1/)

    const silence = await cluster.netq(
      'ts01',
      'add',
      'notifier',
      'silence',
      'hostname',
      'leaf02',
      'for',
      '2h',
    )
    expect(silence.out).toMatch(/^Added silence silence-1: events with hostname leaf02 are not sent until /)
    await cluster.waitForConfigText('silence-1')
    await until('the silence is active', async () => {
      second.set(1, 'down')
      second.set(1, 'up')
      return /silenced .*LINK: leaf02 swp2/.test((await cluster.netq('ts01', 'show', 'notifications')).out)
    })
    const explained = await config('ts01', 'notifier', 'explain', 'hostname', 'leaf02')
    expect(explained.out).toContain('Sent to: nowhere, silenced by silence-1')
    expect((await config('ts01', 'notifier', 'explain', 'severity', 'bogus')).err).toContain(
      'Unknown severity bogus. Valid severities: INFO, WARNING, ERROR, CRITICAL',
    )
    expect((await config('ts01', 'notifier', 'explain', 'type', 'bogus')).err).toContain(
      'Unknown event type bogus. Valid types: Link, BgpSession, ',
    )
    await cluster.netq('ts01', 'del', 'notifier', 'silence', 'silence-1')

    const before = receiver.events.length
    expect((await cluster.netq('ts01', 'test', 'channel', 'hook')).out).toBe(
      'hook accepted the test notification\n',
    )
    const messages = receiver.events.slice(before).map(({ message }) => message)
    expect(messages.filter((message) => message.startsWith('TEST'))).toEqual([
      'TEST: test notification for hook, sent by an operator',
    ])
    expect((await cluster.netq('ts01', 'test', 'channel', 'nobody')).err).toContain('Unknown channel nobody')

    await cluster.netq('ts01', 'silence', 'leaf01', 'for', '1h')
    first.set(0, 'up')
    await cluster.waitForEvent('the recovery passes the silence', /^LINK: leaf01 swp1: .* to up/)
    const { out } = await cluster.netq('ts01', 'leaf01', 'show', 'notifications')
    expect(out).toMatch(/^\d+s +hook +links +sent +\d+ +ERROR +LINK: leaf01 swp1/m)
  })

  test('does not page for a renamed host, and links its next alert to the console', async () => {
    await startCluster(1)
    await cluster.startHistory()
    await cluster.netq('ts01', 'add', 'channel', 'webhook', 'hook', 'url', receiver.url, 'secret', SECRET)
    expect(
      await cluster.netq('ts01', 'add', 'notifier', 'console-url', 'https://netq.example.net'),
    ).toMatchObject({
      status: 0,
    })
    nodes = await FakeNodes.start(cluster, 2, 3)
    const show = async (command: string) => (await cluster.netq('ts01', ...command.split(' '))).out
    const before = new Date().toISOString()
    await nodes.rename(0, 'web01')
    await expect.poll(() => show('show events')).toMatch(/INFO .*web01: was renamed from leaf01/)
    expect(await show('show agents')).not.toContain('leaf01')
    expect(await show(`leaf01 show interfaces around ${before}`)).toContain('swp3')
    const after = new Date().toISOString()
    await expect.poll(() => show(`web01 show interfaces around ${after}`)).toContain('swp3')
    nodes.nodes[0]!.set(0, 'down')
    await cluster.waitForEvent('the alert arrives', /^ALERT .*web01/)
    expect(receiver.events.filter(({ type }) => type !== 'Cluster')).toMatchObject([
      {
        hostname: 'web01',
        alert: { url: expect.stringMatching(/^https:\/\/netq\.example\.net\/alerts\/\d+$/) },
      },
    ])
  })

  test('reports a write outage when every Redis hangs', async () => {
    await startCluster()
    await cluster.addWebhook('ts01')
    await until('all notifiers know the receiver', () =>
      cluster.servers.every(({ paths }) => 'hook' in (readNotifierStatus(paths)?.lanes ?? {})),
    )
    const stores = await Promise.all(cluster.servers.map(({ services }) => services.running('redis')))
    const hung = stores.map((store) => store!.pid)
    for (const pid of hung) process.kill(pid, 'SIGSTOP')
    try {
      await cluster.waitForEvent(
        'the outage is reported',
        /^CLUSTER: writes have stopped: the cluster has no master, or the master is not responding/,
      )
    } finally {
      for (const pid of hung) process.kill(pid, 'SIGCONT')
    }
    // Only the log gets the recovery of a brief outage at once.
    await cluster.expectOutageRecordedOnce(['ts01', 'ts02', 'ts03'], 'syslog')
  })
})
