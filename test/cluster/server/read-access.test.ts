import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createChildProcessSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { TestCluster } from '../../support/cluster.ts'
import { connect } from '../../support/connection.ts'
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

test.each(['switch', 'leaf01'])('the node %s can query right after its agent starts', async (hostname) => {
  await restartAgentAs(hostname)
  expect(await onNode('show agents')).toMatchObject({ status: 0, out: expect.stringContaining(hostname) })
  // A default hostname has no secret, and so no credential.
  expect(readFileSync(node.nodeIdentity, 'utf8')).toMatch(
    hostname === 'switch' ? /^switch\n$/ : /^leaf01 \w{64}\n\w{64}\n$/,
  )
  expect(statSync(node.nodeIdentity).mode & 0o027).toBe(0)
  expect(await readStatus(0)).toBe(401)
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
  await setReadAccess('open', 200)
  expect(await listFindings()).toEqual(
    expect.arrayContaining(
      ['open-read-access', 'open-enrollment', 'clear-text-permitted', 'hosts-without-secret'].map(
        (code) => `weak ${code}`,
      ),
    ),
  )
  expect((await netq('config ts show security')).out).toContain(
    'run SQL.\n  Fix: netq set read-access enrolled\n',
  )
  await expect.poll(() => netq('config ts check')).toMatchObject({ status: 0 })
})

test('harden changes nothing while a server cannot be reached, and says what is unknown', async () => {
  const { services, address } = cluster.getServer('ts03')
  await services.stop('cts-auth')
  const { status, out } = await netq('config ts harden yes')
  expect(status).toBe(1)
  expect(out).toContain(`Unknown: ${address} cannot list its anonymous readers`)
  expect(await listFindings()).toEqual(
    expect.arrayContaining(['weak open-enrollment', 'unknown servers-unchecked']),
  )
  await services.start('cts-auth')
  await cluster.waitUntilHealthy('ts02')
})

test('harden first lists who would be locked out, and then locks out only those', async () => {
  await queryAsStranger(2)
  expect(await onNode('show agents')).toMatchObject({ status: 0 })
  const clearTextClient = await connect({
    host: cluster.addresses[0]!,
    port: REDIS_PORT,
    localAddress: stranger,
  })
  const readPlan = async (line: string, status: number) => {
    let plan = ''
    await until(`${line} prints a plan`, async () => {
      const result = await netq(line)
      plan = result.out
      return result.status === status && !plan.includes('Cannot ')
    })
    return plan
  }
  const plan = await readPlan('config ts harden dry-run', 0)
  expect(plan.match(/^Plan: .*/gm)).toHaveLength(3)
  expect(plan).toContain('Left out: set store-access enrolled, because the agent of switch cannot log in.')
  expect(plan.match(/^Locked out: .*/gm)).toEqual([
    expect.stringContaining(`${stranger} is not recognized as an enrolled node, and sent 2 queries`),
  ])
  expect(plan).toMatch(new RegExp(`^Disconnected: .*${stranger}`, 'm'))
  expect(plan.match(/^Unknown: \S+ knows its readers only since/gm)).toHaveLength(3)
  clearTextClient.disconnect()

  // An interrupted run leaves such a partly hardened state. An unconfirmed run changes nothing.
  await netq('set enrollment approve')
  expect(await readPlan('config ts harden', 1)).toContain('Plan: set read-access enrolled (now open).')
  expect(await readStatus(0)).toBe(200)
  expect((await readPlan('config ts harden yes', 0)).match(/^ {2}set .*/gm)).toEqual([
    '  set read-access enrolled',
    '  set clear-text refused',
  ])
  await expect.poll(() => netq('revoke agent switch')).toMatchObject({ status: 0 })
  await expect.poll(() => readPlan('config ts harden yes', 0)).toContain('  set store-access enrolled\n')
  await expect
    .poll(listFindings)
    .toSatisfy((codes: string[]) => !/open-|clear-text|unknown/.test(codes.join()))
  expect(await readStatus(0)).toBe(401)
  expect(await onNode('show agents')).toMatchObject({ status: 0 })
  expect(await readPlan('config ts harden', 0)).toContain('already restricted. Nothing was changed.')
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
