/** Runs a scenario in a PrivateSystem, beside a name server that ignores some names. Prints its findings. */

import { execFile } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { SMTPServer } from 'smtp-server'
import { fetchAccountRole } from '../../src/access/auth/pam-helper.ts'
import { attempt } from '../../src/base/attempt.ts'
import { buildUserPrefix } from '../../src/base/platform/accounts.ts'
import { installResolver, resolveName } from '../../src/base/platform/net/resolver.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { emailIntegration } from '../../src/notifier/channels/email.ts'
import { HttpPoster } from '../../src/notifier/channels/http-post.ts'
import { createSyslogChannel } from '../../src/notifier/channels/syslog.ts'
import type { AssignedDevice } from '../../src/poller/device-directory.ts'
import { TrapReceiver } from '../../src/poller/snmp/trap-receiver.ts'
import { TrapRouter } from '../../src/poller/trap-router.ts'
import { type NameServerReply, startNameServer } from './name-server.ts'
import { createChannelContext, notification } from './notifier/receiver.ts'
import { until } from './until.ts'

const HTTP_PORT = 8080
const SMTP_PORT = 2525
const SYSLOG_PORT = 5514
const NOBODY = 65_534

const neverAborted = new AbortController().signal
const toCode = (error: NodeJS.ErrnoException) => error.code
const resolveOrFail = (name: string) => resolveName(name).catch(toCode)

const listProcesses = (command: string) =>
  readdirSync('/proc').filter((pid) =>
    attempt(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(command), false),
  )

function connectTo(host: string): Promise<string> {
  const socket = connect({ host, port: HTTP_PORT })
  return once(socket, 'connect').then(() => socket.remoteAddress, toCode)
}

/** Sends through each kind of channel to a name in /etc/hosts. */
async function sendToPager() {
  const context = createChannelContext({ timeoutMs: 20_000 })
  const host = 'pager.example.test'
  const post = (url: string, proxy: string) =>
    new HttpPoster(url, { proxy }, context).post('{}', neverAborted)
  const proxy = `http://${host}:${HTTP_PORT}`
  const mail = {
    server: host,
    port: SMTP_PORT,
    security: 'none',
    from: 'a@example.test',
    to: ['b@example.test'],
  }
  const channels = [
    emailIntegration.createChannel(mail as never, context),
    createSyslogChannel({ host, port: SYSLOG_PORT, protocol: 'udp' }, context),
    createSyslogChannel({ host, port: HTTP_PORT, protocol: 'tcp' }, context),
  ]
  const [email, udp, tcp] = await Promise.all(
    channels.map((one) => one.send([notification(1)], neverAborted)),
  )
  return {
    http: await post(`http://${host}:${HTTP_PORT}/`, 'none'),
    forwarded: await post('http://hook.example.test/', proxy),
    tunneled: await post('https://hook.example.test/', proxy),
    email,
    udp,
    tcp,
  }
}

async function playManyHangingNames() {
  const asked = await startNameServer((name) => {
    if (name === 'chat.example.test') return '127.0.0.7'
    return name.startsWith('gone') ? 'missing' : 'silent'
  })
  createServer((_, response) => response.end())
    .on('connect', (_, socket) => socket.end('HTTP/1.1 403 Forbidden\r\n\r\n'))
    .listen(HTTP_PORT)
  new SMTPServer({
    authOptional: true,
    disableReverseLookup: true,
    onData: (stream, _, done) => stream.on('end', done).resume(),
  }).listen(SMTP_PORT)
  createSocket('udp4').bind(SYSLOG_PORT)
  const hanging = Array.from({ length: 200 }, (_, n) => connectTo(`hangs${n}.example.test`))
  // The newest starts first, so this one is the last.
  await until('all lookups have started', () => asked.has('hangs1.example.test'))
  const hosts = ['pager.example.test', '127.0.0.9', 'chat.example.test', 'chat', 'gone.example.test']
  const addresses = await Promise.all(hosts.map(connectTo))
  const file = await readFile('/etc/hosts', 'utf8')
  const sent = await sendToPager()
  const failures = [...new Set(await Promise.all(hanging))]
  const wasPagerAsked = asked.has('pager.example.test')
  return { addresses, file, sent, failures, wasPagerAsked, processes: listProcesses('ahosts').length }
}

async function playOutage() {
  const name = 'chat.example.test'
  let reply: NameServerReply = '127.0.0.7'
  await startNameServer(() => reply)
  const resolveAfter = async (change: () => unknown) => {
    change()
    // Callers share a lookup for a second.
    await delay(1100)
    return resolveOrFail(name)
  }
  const awaitResult = async (change: () => unknown, expected: string) => {
    change()
    await until(`the result is ${expected}`, async () => String(await resolveOrFail(name)) === expected)
    return expected
  }
  return {
    answered: await resolveOrFail(name),
    silent: await resolveAfter(() => (reply = 'silent')),
    listed: await awaitResult(() => appendFileSync('/etc/hosts', `127.0.0.8 ${name}\n`), '127.0.0.8'),
    dnsOnly: await awaitResult(() => {
      reply = '127.0.0.9'
      writeFileSync('/etc/nsswitch.conf', 'hosts: dns\n')
    }, '127.0.0.9'),
    removed: await awaitResult(() => (reply = 'missing'), 'ENOTFOUND'),
    invalid: await Promise.all(['--help', 'localhost\0x', 'a b'].map(resolveOrFail)),
  }
}

async function playTraps() {
  await startNameServer(() => 'silent')
  const updates: string[][] = []
  TrapReceiver.prototype.setSenders = (logins) => void updates.push([...logins.keys()])
  const { log } = createChannelContext()
  const router = new TrapRouter({ address: '127.0.0.1' }, log, () => {})
  const login = { type: 'snmp-v2c', community: 'example' }
  const hosts = ['hangs1.example.test', 'hangs2.example.test', '127.0.0.9', 'pager.example.test']
  router.setDevices(
    hosts.map((address) => ({ name: address, endpoint: { address }, login }) as AssignedDevice),
  )
  let isDone = false
  void router.step(neverAborted).then(() => (isDone = true))
  await until('two senders are known', () => updates.at(-1)?.length === 2)
  return { senders: updates.at(-1), isDone }
}

/** Hesiod is the C library's own directory service. It looks accounts up in DNS. */
async function playHangingDirectory() {
  writeFileSync('/etc/hesiod.conf', 'lhs=.ns\nrhs=.example.test\n')
  writeFileSync('/etc/nsswitch.conf', 'passwd: files hesiod\ngroup: files hesiod\n')
  writeFileSync('/etc/group', `root:x:0:\nnogroup:x:${NOBODY}:\nnetq:x:61000:nobody\n`)
  const asked = await startNameServer(() => 'silent')
  const paths = resolvePaths('/')
  const [command, ...args] = buildUserPrefix({ uid: NOBODY, gid: NOBODY })
  const { stdout: uid } = await promisify(execFile)(command, [...args, 'id', '-u'], { timeout: 20_000 })
  const roles = await Promise.all(['root', 'nobody'].map((user) => fetchAccountRole(user, paths)))
  const askedForLocal = [...asked]
  for (let n = 0; n < 5; n++) fetchAccountRole('alice', paths).catch(() => {})
  await until('the directory is asked', () => asked.size > 0)
  const helpers = listProcesses('netq-pam.js')
  // They would keep this program's standard error open.
  for (const pid of helpers) process.kill(Number(pid))
  return { uid, roles, askedForLocal, helpers: helpers.length }
}

const SCENARIOS = { playManyHangingNames, playOutage, playTraps, playHangingDirectory }
export type Scenario = keyof typeof SCENARIOS

if (!/ \/etc .* - overlay /.test(readFileSync('/proc/self/mountinfo', 'utf8')))
  throw new Error('this program replaces files in /etc, so it runs only in a PrivateSystem')
writeFileSync('/etc/hosts', '127.0.0.1 localhost pager.example.test\n')
writeFileSync('/etc/resolv.conf', 'search example.test\nnameserver 127.0.0.1\noptions timeout:30\n')
writeFileSync('/etc/nsswitch.conf', 'hosts: files dns\n')
installResolver()
console.log(JSON.stringify(await SCENARIOS[process.argv[2] as Scenario]()))
process.exit(0)
