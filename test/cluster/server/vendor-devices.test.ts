import { expect, onTestFinished, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { EapiReplay } from '../../../lab/replay/eapi-replay.ts'
import { REPLAY_LOGIN } from '../../../lab/replay/replay.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { TestCluster } from '../../support/cluster.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

const CONFIG_SECRET = 'Tr0ub4dor'
const PORT = { lineProtocolStatus: 'up', interfaceStatus: 'connected', mtu: 9214 }
const COMMANDS = {
  'show version': { modelName: 'vEOS', version: '4.30.1F' },
  'show hostname': { hostname: 'leaf1', fqdn: 'leaf1' },
  'show interfaces': { interfaces: { Ethernet1: PORT } },
  'show running-config': { output: `hostname leaf1\nsnmp-server community ${CONFIG_SECRET} ro\nend\n` },
}

test('an EOS replay is polled and recorded, and its new certificate is refused until it is accepted', {
  timeout: 120_000,
}, async () => {
  const cluster = new TestCluster(1)
  const replay = new EapiReplay({ os: 'eos', transport: 'eapi', commands: COMMANDS })
  onTestFinished(async () => void (await Promise.all([cluster.end(), replay.remove()])))
  const server = cluster.getServer('ts01')
  server.extras = ['netq-poller']
  await Promise.all([cluster.form(), replay.start()])
  const outputs: string[] = []
  const run = async (line: string) => {
    const result = await cluster.netq('ts01', ...line.split(' '))
    outputs.push(result.out, result.err)
    expect(result, line).toMatchObject({ status: 0 })
    return result.out
  }
  const waitForOutput = (line: string, pattern: RegExp) =>
    until(`${line} matches ${pattern}`, async () => pattern.test(await run(line)))

  const addCredential = `add credential fabric password user ${REPLAY_LOGIN.user} ${REPLAY_LOGIN.password}`
  await run(addCredential)
  // This fails until the poller listens.
  await waitForOutput(
    `add device 127.0.0.1 credential fabric driver eos name leaf1 port ${replay.port} yes`,
    new RegExp(`certificate pinned to ${replay.fingerprint}.*Added device leaf1`, 's'),
  )
  await waitForOutput('leaf1 show interfaces', /^leaf1 +Ethernet1 /m)

  await replay.replaceIdentity()
  const { logins } = replay
  // This starts a poll, which would otherwise take up to 15 s.
  await run(addCredential)
  const accept = `accept device leaf1 ${replay.fingerprint}`
  await waitForOutput('show devices', new RegExp(`^leaf1 .* login refused .*netq ${accept}`, 'm'))
  expect(replay.logins).toBe(logins)
  replay.setOutput('show interfaces', { interfaces: { Ethernet1: PORT, Ethernet2: PORT } })
  await run(accept)
  await waitForOutput('leaf1 show interfaces', /^leaf1 +Ethernet2 /m)

  const { leaf1 } = JSON.parse(await run('record device leaf1'))
  expect(leaf1).toMatchObject({ os: 'eos', commands: { 'show version': COMMANDS['show version'] } })
  expect(leaf1.commands['show running-config'].output).toContain('hostname leaf1')
  for (const action of ['accept device', 'record device'])
    await waitForOutput('show audit json', new RegExp(`"netq ${action}"`))

  replay.password = 'changed centrally'
  await run(addCredential)
  const admin = await openAdminConnection(server)
  const key = `${readSecrets(server.paths)!.prefix}d:login-attempts`
  await until('the refusal is stored', async () =>
    `${await admin.hvals(key)}`.includes('"isRefused":true'),
  ).finally(() => admin.disconnect())

  // A token takes the device over under a dummy secret, and an administrator puts the real one in its place.
  replay.password = REPLAY_LOGIN.password
  const token = (await run('add api-token ci scope configure')).trim()
  const body = JSON.stringify({
    credentials: { own: { type: 'password', user: REPLAY_LOGIN.user, password: 'dummy' } },
    devices: { leaf1: { address: '127.0.0.1', port: replay.port, credential: 'own' } },
  })
  const request = { method: 'POST', token, body }
  expect((await fetchRest(cluster.addresses[0], '/api/v1/configuration', request)).status).toBe(200)
  expect(await run(addCredential.replace('fabric', 'own'))).toContain('netq accept device leaf1')
  await until('the poller withholds the login', async () =>
    (await cluster.netq('ts01', 'show', 'agents', 'json')).out.includes('it is held'),
  )
  expect(await run('show devices')).toMatch(/^leaf1 .* held /m)
  await run('accept device leaf1')
  await waitForOutput('show devices', /^leaf1 .* ok /m)

  const secrets = [CONFIG_SECRET, REPLAY_LOGIN.password]
  expect(secrets.filter((secret) => outputs.some((text) => text.includes(secret)))).toEqual([])
})
