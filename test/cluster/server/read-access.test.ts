import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createChildProcessSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { TestCluster } from '../../support/cluster.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

const program = join(import.meta.dirname, '../../../dist/netq.cjs')

let cluster: TestCluster
let node: InstallPaths
let stranger: string
beforeAll(async () => {
  cluster = new TestCluster()
  node = resolvePaths(join(cluster.folder, 'node'))
  stranger = cluster.addresses[0]!.replace(/\d+$/, '99')
  await Promise.all([cluster.form(), createChildProcessSupervisor(node).start('netqd')])
  await Promise.all(cluster.servers.map((server) => server.ensureNetqd()))
  for (const server of [0, 1, 2])
    await until('port 9002 is open', async () => (await readStatus(server)) !== 503)
})
afterAll(async () => {
  for (const name of ['netq-agent', 'netqd'] as const) await createChildProcessSupervisor(node).stop(name)
  await cluster.end()
})

const netq = (line: string, on = 'ts02') => cluster.netq(on, ...line.split(' '))

/** Runs the real `netq` on the node. */
function onNode(line: string, input = ''): Promise<{ status: number; out: string; err: string }> {
  const env = { ...process.env, NETQ_ROOT: node.root, NETQ_DEMO: '' }
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [program, ...line.split(' ')], { env }, (error, out, err) =>
      resolve({ status: error ? Number(error.code) : 0, out, err }),
    )
    child.stdin!.end(input)
  })
}

function queryAsStranger(server: number) {
  const options = {
    method: 'POST',
    body: JSON.stringify({ question: 'agents', args: {} }),
    localAddress: stranger,
  }
  return fetchRest(cluster.addresses[server]!, '/v1/show', options)
}
const readStatus = async (server: number) => (await queryAsStranger(server)).status

async function setReadAccess(mode: string, strangerStatus: number): Promise<void> {
  // The command fails while any server's report is late.
  await expect.poll(() => netq(`set read-access ${mode}`)).toMatchObject({ status: 0 })
  for (const { name } of cluster.servers)
    await expect.poll(async () => (await netq('show read-access', name)).out).toContain(`is ${mode}:`)
  expect(await readStatus(0)).toBe(strangerStatus)
}

async function listFindings(): Promise<string[]> {
  const { status, out } = await netq('config ts show security json')
  expect(status).toBe(0)
  return JSON.parse(out).findings.map(
    (finding: Record<string, string>) => `${finding.status} ${finding.code}`,
  )
}

/** Starts the agent as a new node. With its old state, it would rename the earlier one. */
async function restartAgentAs(hostname: string): Promise<void> {
  await createChildProcessSupervisor(node).stop('netq-agent')
  for (const path of [node.agentState, node.spool]) rmSync(path, { recursive: true, force: true })
  mkdirSync(node.netqConfigDir, { recursive: true })
  writeFileSync(join(node.netqConfigDir, 'name.yml'), `netq-agent: {hostname: ${hostname}}\n`)
  expect(await onNode('config restart agent')).toMatchObject({ status: 0 })
}

test('a new cluster refuses anonymous queries, and says what to run', async () => {
  expect((await netq('config ts show server config')).out).toContain('\nRead access is enrolled: ')
  expect(JSON.parse((await netq('config ts show server config json')).out).readAccess).toBe('enrolled')
  const { body, headers } = await queryAsStranger(0)
  expect(body).toContain(`${stranger} is not recognized as an enrolled node`)
  expect(headers['www-authenticate']).toBe('Bearer realm="netq"')
  expect(await cluster.netq('ts01', 'show', 'agents')).toMatchObject({ status: 0 })

  await onNode(`config add server ${cluster.addresses.join(' ')}`)
  await until(
    "the node's netqd listens",
    async () => !(await onNode('check bgp')).err.includes('not running'),
  )
  // Not 1, which would mean that the check ran and failed.
  expect(await onNode('check bgp')).toEqual({
    status: 3,
    out: '',
    err: expect.stringContaining('sudo netq config restart agent'),
  })
})

test('a node without a token reports, and can query once it is accepted', async () => {
  await restartAgentAs('switch')
  await expect.poll(async () => (await netq('show agents')).out).toMatch(/^switch +Fresh .* unaccepted$/m)
  const [, fingerprint] = /^Agent fingerprint: (\S+)$/m.exec((await onNode('config show server')).out)!
  const command = `accept agent switch fingerprint ${fingerprint}`
  expect(await onNode('show agents')).toEqual({
    status: 3,
    out: '',
    err: expect.stringContaining(`netq ${command}\n`),
  })
  expect((await netq('status')).out).toMatch(/^Unaccepted: switch\. .*: netq accept agent switch$/m)
  expect(JSON.parse((await netq('show enrollment json')).out).unaccepted).toEqual([
    { hostname: 'switch', fingerprint },
  ])
  expect((await netq('accept agent switch')).out).toContain(
    `switch would be accepted, with fingerprint ${fingerprint}.`,
  )
  expect(await netq(`${command} yes`)).toMatchObject({ status: 0 })
  await expect
    .poll(() => onNode('show agents'))
    .toMatchObject({ status: 0, out: expect.not.stringContaining('unaccepted') })
  expect(readFileSync(node.nodeIdentity, 'utf8')).toMatch(/^switch\n\w{64}\n$/)
  expect(statSync(node.nodeIdentity).mode & 0o027).toBe(0)
  expect(await readStatus(0)).toBe(401)
})

test('a node with a token can query right after its agent starts, and so can one that gets it later', async () => {
  await restartAgentAs('leaf01')
  await expect.poll(async () => (await onNode('show agents')).err).toContain('netq accept agent leaf01')
  writeFileSync(node.agentToken, (await netq('add enrollment-token rack7')).out, { mode: 0o600 })
  expect(await onNode('config restart agent')).toMatchObject({ status: 0 })
  await expect.poll(() => onNode('show agents')).toMatchObject({ status: 0 })
  await restartAgentAs('leaf02')
  expect(await onNode('show agents')).toMatchObject({ status: 0, out: expect.stringContaining('leaf02') })
})

test('with token, a node needs a token, and its scope applies', async () => {
  await setReadAccess('token', 401)
  expect(await onNode('show agents')).toMatchObject({
    status: 3,
    err: expect.stringContaining('sudo netq config add api-token'),
  })
  expect(await onNode('config add api-token', 'password\n')).toMatchObject({ status: 1 })
  expect(existsSync(node.nodeApiToken)).toBe(false)

  const { out: token } = await netq('add api-token nodes scope show')
  expect(await onNode('config add api-token', token)).toMatchObject({ status: 0 })
  expect(statSync(node.nodeApiToken).mode & 0o027).toBe(0)
  expect(await onNode('show agents')).toMatchObject({ status: 0 })
  expect(await onNode('check bgp')).toMatchObject({ status: 3, err: expect.stringContaining('scope check') })
  expect(await listFindings()).toContain('weak tokens-without-expiry')

  await netq('del api-token nodes')
  await expect
    .poll(async () => (await onNode('show agents')).err)
    .toMatch(/^Unknown API token\..* sudo netq config del api-token/)
  expect(await onNode('config del api-token')).toMatchObject({ status: 0 })
})

test('a restore warns if the backup had stricter read access or enrollment', async () => {
  await netq('set enrollment approve')
  await expect.poll(async () => (await netq('config ts show security')).out).not.toContain('set enrollment')
  expect(await netq('config ts backup')).toMatchObject({ status: 0 })
  await netq('set enrollment open')
  await setReadAccess('enrolled', 401)
  const [{ file }] = JSON.parse((await netq('config ts show backups json')).out).backups
  const { out } = await netq(`config ts restore ${file}`)
  expect(out).toContain('Warning: read access was token when the backup was made. It is enrolled here')
  expect(out).toContain('Warning: the enrollment mode was approve when the backup was made. It is open here')
})

test('the security report lists each weak setting, and changes no exit status', async () => {
  expect(await listFindings()).toContain('weak open-enrollment')
  expect((await netq('config ts show security')).out).toContain(
    'raises alerts.\n  Fix: netq set enrollment token\n',
  )
  await expect.poll(() => netq('config ts check')).toMatchObject({ status: 0 })
})

test('the security report says what is unknown while a server cannot be reached', async () => {
  const { services } = cluster.getServer('ts03')
  await services.stop('cts-auth')
  expect(await listFindings()).toContain('unknown servers-unchecked')
  await services.start('cts-auth')
  await cluster.waitUntilHealthy('ts02')
})

test('a node keeps its access when it rotates its secret', async () => {
  const secret = readFileSync(node.agentSecret, 'utf8')
  expect(await onNode('config change agent secret')).toMatchObject({
    status: 0,
    out: expect.stringContaining('Rotated the agent secret.'),
  })
  expect(readFileSync(node.agentSecret, 'utf8')).not.toBe(secret)
  expect(statSync(node.agentSecret).mode & 0o777).toBe(0o600)
  await expect.poll(() => onNode('show agents')).toMatchObject({ status: 0 })
})
