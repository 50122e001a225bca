import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LabSnmpd } from '../../../lab/snmp/snmpd.ts'
import { V2C_LOGIN, V3_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { runOn } from '../../support/backups.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

const WRONG_SECRET = 'not-the-passphrase'
const SECRETS = [V2C_LOGIN.community, V3_LOGIN.auth.passphrase, V3_LOGIN.privacy.passphrase, WRONG_SECRET]

test('a device is added, polled and deleted, and its secrets stay in the store', {
  timeout: 120_000,
}, async () => {
  const cluster = new TestCluster(1)
  const snmpd = new LabSnmpd({ lines: ['sysName Edge-1'] })
  onTestFinished(async () => void (await Promise.all([cluster.end(), snmpd.remove()])))
  for (const server of cluster.servers) server.extras = ['netq-poller']
  await Promise.all([cluster.form(), snmpd.start()])
  const outputs: string[] = []
  const run = async (line: string, status = 0) => {
    const result = await cluster.netq('ts01', ...line.split(' '))
    outputs.push(result.out, result.err)
    expect(result, line).toMatchObject({ status })
    return result.out
  }
  const waitForOutput = (line: string, pattern: RegExp) =>
    until(`${line} matches ${pattern}`, async () => pattern.test(await run(line)))

  const spawnNetq = (line: string, input = '') =>
    spawnSync(process.execPath, [cluster.program, ...line.split(' ')], {
      env: { NETQ_ROOT: cluster.getServer('ts01').paths.root },
      input,
      encoding: 'utf8',
    })
  const addCore = 'add credential core snmp-v3 user netq auth sha256'
  const piped = spawnNetq(
    `${addCore} privacy aes`,
    `${V3_LOGIN.auth.passphrase}\r\n${V3_LOGIN.privacy.passphrase}`,
  )
  expect(piped).toMatchObject({ status: 0, stderr: '' })
  await run(`add credential campus snmp-v2c community ${V2C_LOGIN.community}`)
  await run(`add credential wrong snmp-v3 user netq auth sha256 ${WRONG_SECRET}`)
  await waitForOutput('show credentials json', /wrong/)

  const add = (credential: string) => `add device 127.0.0.1 credential ${credential} port ${snmpd.port}`
  await until('the poller answers', async () => /login refused/.test(await run(add('wrong'), 1)))
  expect(await run(add('core'))).toMatch(/System: Edge-1.*\n {2}Rows: .*Added device edge-1 /s)
  await waitForOutput('show devices', /^edge-1 .* ok /m)
  await run(`${addCore} ${WRONG_SECRET} privacy aes ${WRONG_SECRET}`)
  await waitForOutput('show devices', /^edge-1 .* login refused /m)
  expect(await run(add('campus'))).toContain('Updated device edge-1')
  await waitForOutput('show devices json', /"state": "ok"/)

  for (const line of ['decommission edge-1 yes', 'accept agent edge-1 fingerprint 3F0A-915C-D277-08EE yes'])
    expect(await run(line, 1)).toContain('netq del device edge-1')
  expect(await run('show enrollment')).not.toContain('edge-1')
  expect(spawnNetq('__complete del credential ').stdout).toBe('campus\ncore\nwrong\n')
  await run('query show tables')
  await run('show agents json')
  await run('config ts backup')

  await run('del device edge-1')
  await waitForOutput('show agents count', /: 0\n/)
  await run('del credential campus')
  for (const action of ['add credential', 'add device', 'del device', 'del credential'])
    await waitForOutput('show audit json', new RegExp(`"netq ${action}"`))

  const [archive = ''] = (await runOn(cluster.getServer('ts01'), 'cts-support')).out.split('\n')
  outputs.push(execFileSync('tar', ['-xzOf', archive], { encoding: 'utf8', maxBuffer: 2 ** 26 }))
  for (const { paths } of cluster.servers)
    for (const entry of readdirSync(join(paths.root, 'var/log'), { recursive: true, withFileTypes: true }))
      if (entry.isFile()) outputs.push(readFileSync(join(entry.parentPath, entry.name), 'utf8'))
  expect(SECRETS.filter((secret) => outputs.some((text) => text.includes(secret)))).toEqual([])
})
