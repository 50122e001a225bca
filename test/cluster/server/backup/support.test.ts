import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { runOn } from '../../../support/backups.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'

const integrations = {
  webhook: 'https://hooks.slack.com/services/T000/B000/slack-secret-1',
  accessKey: 'pagerduty-access-2',
  integrationKey: 'pagerduty-integration-3',
  password: 'mail "pass" word-4',
  url: 'https://example.org/in?key=hook-secret-5',
  secret: 'signing-secret-6',
}
/** A REST API token. No file on a server holds it, so redaction must recognize it by its form. */
const token = `netq_${'aB3_-'.repeat(8)}xyz`
const yml = `# a comment
notifier-integrations:
  - {name: ops, type: slack, webhook: "${integrations.webhook}"}
  - name: pd
    type: pagerduty
    api_access_key: ${integrations.accessKey}
    api_integration_key: ${integrations.integrationKey}
  - {name: mail, type: email, password: '${integrations.password}'}
  - {name: hook, type: webhook, url: "${integrations.url}", secret: ${integrations.secret}}
`

let cluster: TestCluster
let server: LabServer
beforeAll(async () => {
  cluster = new TestCluster()
  cluster.servers.splice(1)
  server = cluster.servers[0]!
  await cluster.start()
  await until('it is a server', () => cluster.allOk(server))
  mkdirSync(dirname(server.paths.netqConfig), { recursive: true })
  writeFileSync(server.paths.netqConfig, yml)
  // Simulates a program that logs secrets.
  writeFileSync(
    join(server.paths.ctsLogs, 'cts-backup.log'),
    `posting to ${integrations.url} as ${integrations.password}\nGET /api/v1/agents Authorization: Bearer ${token}\n`,
  )
})
afterAll(() => cluster.end())

/** Returns the files of an archive by path. */
function unpacked(archive: string): Map<string, string> {
  const directory = join(cluster.folder, `unpacked-${Date.now()}`)
  mkdirSync(directory)
  execFileSync('tar', ['-xzf', archive, '-C', directory, '--strip-components=1'])
  const files = execFileSync('find', [directory, '-type', 'f'], { encoding: 'utf8' }).trim().split('\n')
  return new Map(files.map((path) => [path.slice(directory.length + 1), readFileSync(path, 'utf8')]))
}

async function createArchive(): Promise<Map<string, string>> {
  const { out, status } = await runOn(server, 'cts-support')
  expect(status).toBe(0)
  const [archive = ''] = out.split('\n')
  expect(archive).toMatch(/var\/support\/cts-support_[\d.]+_\d{8}_\d{6}\.tar\.gz$/)
  expect(statSync(archive).mode & 0o007).toBe(0)
  return unpacked(archive)
}

function expectNoSecret(files: ReadonlyMap<string, string>): void {
  const secrets = Object.values(readSecrets(server.paths)!) as string[]
  const digests = secrets.map((secret) => createHash('sha256').update(secret).digest('hex'))
  const [, ...key] = readFileSync(server.paths.identityKey, 'utf8').trim().split('\n')
  for (const secret of [
    ...secrets,
    ...digests,
    ...Object.values(integrations),
    'slack-secret-1',
    token,
    key[0]!,
  ])
    for (const [path, text] of files) expect(text.includes(secret), `${secret} in ${path}`).toBe(false)
}

test('the archive has what a support case needs, and no secrets', async () => {
  const files = await createArchive()
  expectNoSecret(files)
  expect(files.get('configuration/etc/netq/netq.yml')).toContain('# a comment')
  expect(files.get('configuration/etc/cts/run/redis/redis_6379.conf')).toMatch(/^masterauth <hidden>$/m)
  expect(files.get('logs/var/log/cts/cts-auth.log')).toContain('started, version')
  expect(files.get('cluster/servers.json')).toContain(`"server": "${server.address}"`)
  expect(files.get('redis/info.txt')).toMatch(/^role:master/m)
  expect(files.get('services.txt')).toMatch(/^redis +running, pid \d+$/m)
  expect(files.get('versions.txt')).toMatch(/^netq \d+\.\d+\.\d+\nnode v/)
  expect(files.get('memory.txt')).toMatch(/^MemAvailable:/m)
  expect([...files.keys()].filter((path) => /secrets|identity/.test(path))).toEqual([])
})

test('rejects arguments', async () => {
  expect(await runOn(server, 'cts-support', 'now')).toMatchObject({ status: 3, out: '' })
})

test('works with all daemons down and an invalid netq.yml, and still omits secrets', async () => {
  await server.stop()
  writeFileSync(server.paths.netqConfig, `${yml}\n: {`)
  const files = await createArchive()
  expectNoSecret(files)
  for (const path of ['cluster/servers.json', 'past.json'])
    expect(files.get(path)).toMatch(/^Could not be collected: /)
  expect(files.get('redis/info.txt')).toMatch(
    /^Could not be collected: .* refused the connection \(not running\)\n$/,
  )
  expect(files.get('services.txt')).toMatch(/^redis +not running$/m)
  expect(files.get('logs/var/log/cts/cts-auth.log')).toContain('started, version')
})
