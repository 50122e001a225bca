import { spawnSync } from 'node:child_process'
import { copyFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { requireSecretsKey } from '../../../../src/base/config/secrets-key.ts'
import { listBackups } from '../../../../src/cluster/backup/files.ts'
import { generateAgeKey } from '../../../support/age.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { startHttpReceiver } from '../../../support/notifier/receiver.ts'
import { until } from '../../../support/until.ts'

// Two standalone servers: ts01 makes the backups, and ts02, which has another key, restores them.

let cluster: TestCluster
let pager: Awaited<ReturnType<typeof startHttpReceiver>>
let restore: string
let addPager: string

async function run(on: string, line: string, status = 0): Promise<string> {
  const result = await cluster.netq(on, ...line.split(' '))
  expect(result, line).toMatchObject({ status })
  return result.out + result.err
}

const pathsOf = (name: string) => cluster.getServer(name).paths

async function listLostSecrets(): Promise<string[]> {
  const { reasons } = JSON.parse(await run('ts02', 'config ts check json'))
  return reasons.map(({ code }) => code).filter((code) => code.endsWith('secret-lost'))
}

beforeAll(async () => {
  cluster = new TestCluster()
  cluster.servers.splice(2)
  pager = await startHttpReceiver()
  cluster.getServer('ts02').extras = ['netq-notifier', 'netq-poller']
  await cluster.start()
  for (const name of ['ts01', 'ts02'])
    await until(`${name} is up`, async () => !!(await run(name, 'config ts check')))
  addPager = `add channel webhook pager url ${pager.url('/sesame')} secret sesame-0123456789`
  await run('ts01', addPager)
  await run('ts01', `add channel alertmanager open url ${pager.url('/open')}`)
  await run('ts01', 'add credential campus snmp-v2c community sesame')
  await run('ts01', 'add device 127.0.0.1 credential campus port 9 name sw1 force')
  expect(await run('ts01', 'config ts backup')).toContain(`Keep a copy of ${pathsOf('ts01').secretsKey} `)
  const copy = join(cluster.folder, 'backup.gz')
  copyFileSync(listBackups(pathsOf('ts01'))[0]!.path, copy)
  restore = `config ts restore ${copy} replace-settings`
})
afterAll(() => Promise.all([cluster.end(), pager.close()]))

test('neither the store nor a backup has a secret or its key', () => {
  const paths = pathsOf('ts01')
  const packed = readFileSync(listBackups(paths)[0]!.path)
  const backup = Buffer.concat([packed, gunzipSync(packed)])
  expect(backup.includes('"campus"')).toBe(true)
  for (const secret of ['sesame', requireSecretsKey(paths)]) expect(backup.includes(secret)).toBe(false)
  expect(spawnSync('grep', ['-r', 'sesame', paths.redisData]).status).toBe(1)
})

test('a lost key file comes back', async () => {
  const key = requireSecretsKey(pathsOf('ts01'))
  rmSync(pathsOf('ts01').secretsKey)
  await until('the key is back', () => requireSecretsKey(pathsOf('ts01')) === key)
})

test('a wrong key file changes nothing', async () => {
  for (const [path, problem] of [
    [pathsOf('ts02').secretsKey, 'belongs to another cluster than the backup'],
    [pathsOf('ts01').secrets, 'has no secrets key'],
    [`netq-secrets-key-${requireSecretsKey(pathsOf('ts01'))}`, 'give the path of the key file, not the key'],
  ]) {
    const { status, out, err } = await cluster.netq(
      'ts02',
      ...`${restore} secrets-key ${path} yes`.split(' '),
    )
    expect([status === 0, out + err]).toEqual([false, expect.stringContaining(problem)])
  }
  expect(await run('ts02', 'show channels')).not.toContain('pager')
})

test('without the key, everything else returns, and the status fails until the channel has its secret', async () => {
  const output = await run('ts02', `${restore} yes`)
  expect(output).toContain('enter them again: channel pager, credential campus.')
  expect(output).toContain('run: netq add channel webhook pager url <url> secret <secret>\n')
  expect(output).toContain('run: netq add credential campus snmp-v2c\n')
  expect(await run('ts02', 'show channels')).toMatch(/^pager .* broken: its secret is lost/m)
  expect(await run('ts02', 'test channel pager', 1)).toContain('its secret is lost')
  await run('ts02', 'test channel open')
  await until('the device names its credential', async () => {
    const { out } = await cluster.netq('ts02', 'show', 'devices', 'json')
    return out.includes('the secret of the credential campus is lost')
  })
  await until('the status names the channel', async () => {
    const { status, out } = await cluster.netq('ts02', 'status')
    return status !== 0 && out.includes('the secret of the channel pager is lost')
  })
  expect(await listLostSecrets()).toEqual(['channel-secret-lost', 'secret-lost'])
  await run('ts02', addPager)
  await run('ts02', 'test channel pager')
  expect(await listLostSecrets()).toEqual(['secret-lost'])
})

test('with the key, the secrets return', async () => {
  const output = await run('ts02', `${restore} secrets-key ${pathsOf('ts01').secretsKey} yes`)
  expect(output).not.toContain('enter')
  expect(await listLostSecrets()).toEqual([])
  await run('ts02', 'test channel pager')
  await until('the device is polled', async () => {
    const { out } = await cluster.netq('ts02', 'show', 'devices', 'json')
    return out.includes('sw1') && !out.includes('is lost')
  })
})

test('a backup that is encrypted to a recipient needs only its private key', async () => {
  const identity = generateAgeKey(join(cluster.folder, 'identity.txt'))
  await run('ts01', `add backup-recipient vault key ${identity.recipient}`)
  await run('ts01', 'config ts backup')
  const backups = listBackups(pathsOf('ts01'))
  // The oldest one was encrypted afterward.
  for (const { path } of [backups[0]!, backups.at(-1)!]) {
    await run('ts02', `config ts restore ${path} replace-settings identity ${identity.path} yes`)
    expect(await listLostSecrets()).toEqual([])
  }
})
