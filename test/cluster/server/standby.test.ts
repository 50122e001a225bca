/** The console and the poller of real servers, with a short idle time. */
import { once } from 'node:events'
import { readlinkSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { readPid } from '../../../lab/cluster/process-usage.ts'
import { LabSnmpd } from '../../../lab/snmp/snmpd.ts'
import { V2C_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  vi.stubEnv('NETQ_IDLE_SECONDS', '0.5')
  cluster = new TestCluster()
  vi.unstubAllEnvs()
  for (const server of cluster.servers) server.extras = ['netq-poller']
  getServer().extras = ['netq-gui', 'netq-poller']
  await cluster.form()
})
afterAll(() => cluster.end())

const getServer = () => cluster.getServer('ts01')
const isOnStandby = (name, server = getServer()) =>
  readlinkSync(`/proc/${readPid(server, name)}/exe`).includes('perl')

async function fetchLoginPage(): Promise<number | undefined> {
  const request = get({
    host: getServer().address,
    port: CONSOLE_PORT,
    rejectUnauthorized: false,
    agent: false,
  })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  await once(response.resume(), 'end')
  return response.statusCode
}

test('the console releases its memory, and answers the next request in the same process', async () => {
  const pid = readPid(getServer(), 'netq-gui')
  for (let n = 0; n < 2; n++) {
    await until('the console is on standby', () => isOnStandby('netq-gui'))
    expect(await fetchLoginPage()).toBe(200)
  }
  expect(readPid(getServer(), 'netq-gui')).toBe(pid)
})

test('pollers without devices release their memory, and all resume when a replica gets a device', async () => {
  const snmpd = new LabSnmpd({ lines: ['sysName Edge-1'] })
  onTestFinished(() => snmpd.remove())
  await snmpd.start()
  const countIdle = () => cluster.servers.filter((server) => isOnStandby('netq-poller', server)).length
  const run = (line: string) => cluster.netq('ts02', ...line.split(' '))
  await run(`add credential campus snmp-v2c community ${V2C_LOGIN.community}`)
  await until('the replica has it', async () => (await run('show credentials')).out.includes('campus'))
  await until('all pollers are on standby', () => countIdle() === 3)
  expect(await run(`add device 127.0.0.1 credential campus port ${snmpd.port}`)).toMatchObject({ status: 0 })
  await until('all pollers have resumed', () => countIdle() === 0)
  await until('the device is polled', async () => /^edge-1 .* ok /m.test((await run('show devices')).out))
})
