import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { readFileIfExists } from '../../../../src/base/platform/files.ts'
import { listBackups } from '../../../../src/cluster/backup/files.ts'
import { readNotifierStatus } from '../../../../src/notifier/status-file.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { startHttpReceiver } from '../../../support/notifier/receiver.ts'
import { until } from '../../../support/until.ts'

test('a drill contacts nothing, also after a restart, and a real restore afterward contacts everything', {
  timeout: 180_000,
}, async () => {
  const cluster = new TestCluster()
  const pager = await startHttpReceiver()
  const fakeDevice = createSocket('udp4').bind(0, '127.0.0.1')
  onTestFinished(async () => void (await Promise.all([cluster.end(), pager.close(), fakeDevice.close()])))
  let packets = 0
  fakeDevice.on('message', () => packets++)
  await once(fakeDevice, 'listening')
  const { addresses } = cluster
  cluster.servers.splice(2)
  const production = cluster.getServer('ts01')
  const spare = cluster.getServer('ts02')
  spare.extras = ['netq-notifier', 'netq-poller']
  await cluster.start()
  const run = async (on: string, line: string, status = 0) => {
    const result = await cluster.netq(on, ...line.split(' '))
    expect(result, line).toMatchObject({ status })
    return result.out + result.err
  }
  for (const name of ['ts01', 'ts02'])
    await until(`${name} is up`, async () => !!(await run(name, 'config ts check')))

  // The production server runs neither notifier nor poller, so every contact is the spare's.
  const addDevice = `add device 127.0.0.1 credential campus port ${fakeDevice.address().port} name sw1 force`
  for (const line of [
    `add channel webhook pager url ${pager.url('/page')} secret 0123456789abcdef severity info`,
    'add credential campus snmp-v2c community public',
    addDevice,
    'set probes on',
    'set flow-learning on',
    'config ts backup',
  ])
    await run('ts01', line)
  const restore = `config ts restore ${listBackups(production.paths)[0]!.path}`
  const withKey = `secrets-key ${production.paths.secretsKey}`
  expect(await run('ts01', `${restore} drill yes`, 1)).toContain(
    'it has polled devices, notification channels',
  )

  // A restore announces the master again. The log file gets that event, like any channel.
  await until('the log file has a cursor', async () =>
    /behindSeconds/.test(await run('ts02', 'show channels json')),
  )
  const startedAt = Date.now()
  const plan = await run('ts02', `${restore} drill ${withKey} yes`)
  expect(plan).toContain(
    'To adopt from the backup: notifier (channel pager), devices (sw1), credentials (campus)',
  )
  expect(plan).toMatch(/^Never restored: api-token, /m)
  await until(
    'the notifier has delivered an event of the drill',
    () => (readNotifierStatus(spare.paths)?.lanes.syslog?.lastSent ?? 0) > startedAt,
  )
  await spare.kill()
  await spare.restart()
  await until('the status names the drill', async () =>
    /holds a restore drill/.test(await run('ts02', 'config ts check', 1)),
  )
  for (const line of ['config ts show server', 'show devices', 'config ts show probes'])
    expect(await run('ts02', line)).toContain('holds a restore drill')
  const addServers = `config ts add server ${addresses.join(' ')}`
  for (const line of ['test channel pager', addDevice, addServers, `${restore} yes`])
    expect(await run('ts02', line, 1)).toContain('netq config ts del drill')
  expect(await run('ts02', 'check cluster', 1)).toContain('holds a restore drill')
  const checkedAt = Date.now()
  await until(
    'the notifier has polled its settings again',
    () => (readNotifierStatus(spare.paths)?.updated ?? 0) > checkedAt,
  )
  expect(await run('ts02', 'show channels')).toMatch(/^pager .* off during the drill/m)

  expect(await run('ts02', 'config ts del drill yes')).toContain('The drill has ended.')
  await until('the server is in order', async () => !!(await run('ts02', 'config ts check')))
  expect(await run('ts02', 'show channels')).not.toContain('pager')
  expect(readFileIfExists(spare.paths.netqConfig) ?? '').not.toContain('pager')
  expect([pager.connections(), packets]).toEqual([0, 0])

  expect(await run('ts02', `${restore} ${withKey} yes`)).toContain(
    'probes (from off to on), flow-learning (from off to on)',
  )
  await until('the channel and the device are contacted', () => pager.connections() > 0 && packets > 0)

  await run('ts02', 'del notifier webhook pager')
  await run('ts02', `${restore} replace-settings ${withKey} yes`)
  await until(
    'the channel is back in netq.yml',
    () => !!readFileIfExists(spare.paths.netqConfig)?.includes('pager'),
  )
})
