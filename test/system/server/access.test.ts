import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { until } from '../../support/until.ts'
import { needsUsers, type ProcessResult, runAs, type User } from '../../support/user.ts'

/** IDs that no real user or group has. */
const READERS = 61_240
const reader: User = { uid: 61_234, groups: [READERS] }
const outsider: User = { uid: 61_241 }
const ADMINISTRATORS = 61_235
const member: User = { uid: 61_236, groups: [61_237, ADMINISTRATORS] }
const OPERATORS = 61_238
const operator: User = { uid: 61_239, groups: [OPERATORS] }

let directory: string
let program: string
let paths: InstallPaths
let ctsAuth: RunningProgram
let netqd: RunningProgram
const [address, second, third] = freshAddresses()

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'ac-'))
  for (const path of [tmpdir(), directory]) chmodSync(path, 0o711)
  program = join(directory, 'netq.cjs')
  copyFileSync(join(import.meta.dirname, '../../../dist/netq.cjs'), program)
  paths = resolvePaths(join(directory, 'root'))
  mkdirSync(dirname(paths.groups), { recursive: true })
  writeFileSync(
    paths.groups,
    `root:x:0:\nnetq-other:x:${outsider.uid}:\nnetq-reader:x:${READERS}:\nnetq:x:${ADMINISTRATORS}:alice\nnetq-operator:x:${OPERATORS}:\n`,
  )
  writeFileSync(paths.users, `bob:x:${outsider.uid}:${outsider.uid}::/:/bin/sh\n`)
  ctsAuth = new RunningProgram('cts-auth', { NETQ_ROOT: paths.root, NETQ_ADDRESS: address })
  await until('cts-auth answers', async () => {
    await callDaemon(paths.ctsAuthSocket, '/v1/servers/show', { json: true })
    return true
  })
  netqd = new RunningProgram('netqd', { NETQ_ROOT: paths.root, NETQ_ADDRESS: address })
  await until('netqd answers', () =>
    callDaemon(paths.netqdSocket, '/v1/show', { question: 'agents', args: { json: true } }),
  )
})
afterAll(async () => {
  await netqd.stop()
  await ctsAuth.stop()
  for (const name of ['redis', 'sentinel'] as const) await createSupervisor(paths).stop(name)
  rmSync(directory, { recursive: true, force: true })
})

const netq = (user: User, ...argv: string[]): Promise<ProcessResult> =>
  runAs(user, [process.execPath, program, ...argv], { NETQ_ROOT: paths.root })
const addServers = ['config', 'ts', 'add', 'server', address, second, third]

describe("a user in none of netq's groups", () => {
  const refusal = (name: string) =>
    `Reading requires root or membership in the netq-reader, netq-operator or netq group. To get access, have this run here, and then log in again: sudo adduser ${name} netq-reader\n`

  it.each([
    'show agents',
    'check bgp',
    'show channels',
    'config ts show security',
    'config ts status notifier',
  ])('is refused, and shown the command that grants access: %s', async (command) => {
    needsUsers(outsider, program, process.execPath)
    expect(await netq(outsider, ...command.split(' '))).toEqual({ status: 3, out: '', err: refusal('bob') })
  })

  it('gets a command that finds the name if only a directory has it', async () => {
    needsUsers(outsider, program, process.execPath)
    expect((await netq({ uid: 61_242 }, 'show', 'agents')).err).toBe(refusal('"$(id -un 61242)"'))
  })

  it.each(['/api/v1/agents', '/metrics', '/v1/latency'])("is refused %s on netqd's socket", async (path) => {
    needsUsers(outsider, program, process.execPath)
    const code = `require('node:http').get({ socketPath: '${paths.netqdSocket}', path: '${path}',
      headers: { authorization: 'Bearer root' } }, (r) => r.pipe(process.stdout))`
    expect((await runAs(outsider, [process.execPath, '-e', code], {})).out).toBe(refusal('bob'))
  })

  it("reads the cluster's health", async () => {
    needsUsers(outsider, program, process.execPath)
    expect((await netq(outsider, 'config', 'ts', 'show', 'server')).out).toContain(address)
    const check = await netq(outsider, 'config', 'ts', 'check', 'json')
    expect(JSON.parse(check.out)).toHaveProperty('state')
  })
})

it.each([
  ['netq-reader', reader],
  ['netq-operator', operator],
  ['netq', member],
])('a member of %s may query', async (_group, user) => {
  needsUsers(user, program, process.execPath)
  expect(JSON.parse((await netq(user, 'show', 'agents', 'json')).out)).toMatchObject({ agents: [] })
  expect(await netq(user, 'show', 'channels')).toMatchObject({ status: 0 })
})

describe('on a telemetry server, a member of netq-reader', () => {
  it('has read access', async () => {
    needsUsers(reader, program, process.execPath)
    const result = await netq(reader, 'config', 'ts', 'show', 'server')
    expect(result).toMatchObject({ status: 0, err: '' })
    expect(result.out).toContain(address)
    expect(await netq(reader, 'config', 'ts', 'show', 'server', 'config')).toMatchObject({ status: 0 })
    expect(await netq(reader, 'config', 'ts', 'status', 'notifier')).toMatchObject({
      status: 1,
      out: 'netq-notifier is not running.\n',
    })
    expect(await netq(reader, 'show', 'channels')).toMatchObject({ status: 0 })
    expect(await netq(reader, 'show', 'api-token', 'json')).toMatchObject({ status: 0 })
    expect(await netq(reader, 'show', 'channels', 'json')).toMatchObject({ status: 0 })
  })

  it.each([
    [addServers, 'config ts add server'],
    [[...addServers, 'dry-run'], 'config ts add server'],
    [['config', 'ts', 'del', 'server', 'yes'], 'config ts del server'],
    [['config', 'ts', 'reset-cluster', 'yes'], 'config ts reset-cluster'],
    [['config', 'ts', 'step-down'], 'config ts step-down'],
    [['add', 'api-token', 'mine'], 'add api-token'],
    [['del', 'api-token', 'theirs'], 'del api-token'],
    [['add', 'snapshot', 'mine'], 'add snapshot'],
    [['config', 'ts', 'stop', 'notifier'], 'config ts start|stop|restart notifier'],
  ])('may not change anything: %j', async (argv, command) => {
    needsUsers(reader, program, process.execPath)
    const groups = command === 'add snapshot' ? 'netq or netq-operator' : 'netq'
    expect(await netq(reader, ...argv)).toEqual({
      status: 1,
      out: '',
      err: `netq ${command} requires root or membership in the ${groups} group; run it again with sudo. Nothing was changed.\n`,
    })
    const line = `WARNING: denied netq ${command} to uid ${reader.uid} (pid `
    await until('it is logged', () => ctsAuth.log.includes(line))
    expect(existsSync(paths.clusterState)).toBe(false)
  })

  it('cannot connect to the admin socket', async () => {
    needsUsers(reader, program, process.execPath)
    const code = `require('node:net').connect('${paths.ctsAdminSocket}').on('error', (error) => console.log(error.code))`
    expect(await runAs(reader, [process.execPath, '-e', code], {})).toMatchObject({ out: 'EACCES\n' })
    expect(statSync(paths.ctsAdminSocket)).toMatchObject({ uid: 0, gid: ADMINISTRATORS })
    expect(statSync(paths.ctsAdminSocket).mode & 0o777).toBe(0o660)
  })

  it('is limited to a share of the connections', async () => {
    needsUsers(reader, program, process.execPath)
    const code = `let ended = 0, timer = setTimeout(() => { console.log('all are held'); process.exit() }, 30_000)
      for (let i = 0; i < 300; i++) require('node:net').connect('${paths.ctsAuthSocket}').on('error', () => {}).on('close', () => {
        if (++ended === 44) { console.log('256 are held'); process.exit() }
      }).resume()`
    expect(await runAs(reader, [process.execPath, '-e', code], {})).toMatchObject({ out: '256 are held\n' })
  })

  it('cannot record a notification, which only services may do', async () => {
    needsUsers(reader, program, process.execPath)
    const code = `require('node:http').request({ socketPath: '${paths.ctsAuthSocket}', path: '/v1/notifier/record', method: 'POST',
      headers: { 'content-type': 'application/json' } }, (r) => r.pipe(process.stdout)).end('{"do":"record","records":[]}')`
    const result = await runAs(reader, [process.execPath, '-e', code], {})
    expect(result.out).toContain('requires root or membership in the netq group')
    expect(
      await callDaemon(paths.ctsAuthSocket, '/v1/notifier/record', { do: 'record', records: [] }),
    ).toEqual({})
    await expect(
      callDaemon(paths.ctsAuthSocket, '/v1/notifier/record', { do: 'record', records: [{ time: 1 }] }),
    ).rejects.toThrow('invalid notification records (records.0')
  })

  // The last two can transfer 100 MB from a peer.
  it.each(['/v1/log-in', '/v1/stats/ask', '/v1/past/ask'])('is denied %s', async (path) => {
    needsUsers(reader, program, process.execPath)
    const code = `require('node:http').request({ socketPath: '${paths.ctsAuthSocket}', path: '${path}', method: 'POST',
      headers: { 'content-type': 'application/json' } }, (r) => r.pipe(process.stdout)).end('{"user":"root","password":"x"}')`
    const result = await runAs(reader, [process.execPath, '-e', code], {})
    expect(result.out).toContain('requires root or membership in the netq group')
  })
})

it('a member of the netq group may make changes, which are logged', async () => {
  needsUsers(member, program, process.execPath)
  const added = await netq(member, ...addServers)
  expect(added).toMatchObject({ status: 0, err: '' })
  expect(added.out).toContain('1 of 3 servers are configured.')
  expect(existsSync(paths.clusterState)).toBe(true)
  expect(ctsAuth.log).toMatch(/INFO: netq config ts add server, by uid 61236 \(pid \d+\)\n/)
})

describe('on a node, a non-root user', () => {
  const onNode = (...argv: string[]) => runAs(reader, [process.execPath, program, ...argv], {})

  it.each([
    ['config add server 10.0.0.5 10.0.0.6 10.0.0.7 vrf mgmt'],
    ['config del server'],
    ['config restart agent'],
    ['config add agent stats'],
  ])('is denied and shown the sudo command: %s', async (command) => {
    needsUsers(reader, program, process.execPath)
    expect(await onNode(...command.split(' '))).toEqual({
      status: 1,
      out: '',
      err: `netq: this command requires root. Nothing was changed. Run: sudo netq ${command}\n`,
    })
  })
})

it('a member of netq-operator can silence and take snapshots, but not change a setting', async () => {
  needsUsers(operator, program, process.execPath)
  const snapshot = ['add', 'snapshot', 'before-work']
  expect((await netq(reader, ...snapshot)).err).toContain('membership in the netq or netq-operator group')
  await until('the operator has added it', async () => (await netq(operator, ...snapshot)).status === 0)
  expect(await netq(operator, 'silence', 'leaf*', 'for', '1h')).toMatchObject({ status: 0 })
  expect(await netq(operator, 'add', 'api-token', 'mine')).toMatchObject({
    status: 1,
    err: expect.stringContaining('requires root or membership in the netq group'),
  })
})
