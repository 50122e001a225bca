import { execFile, execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import ssh2 from 'ssh2'
import { describe, expect, onTestFinished, test } from 'vitest'
import { EapiReplay } from '../../../lab/replay/eapi-replay.ts'
import { REPLAY_LOGIN, type Replay } from '../../../lab/replay/replay.ts'
import { SshReplay } from '../../../lab/replay/ssh-replay.ts'
import {
  DeviceUnreachableError,
  LoginAbortedError,
  LoginRefusedError,
  LoginWithheldError,
} from '../../../src/collect/driver.ts'
import type { ShowCommand } from '../../../src/collect/vendors/vendor.ts'
import { EapiRunner } from '../../../src/poller/commands/eapi-runner.ts'
import { IdentityCheck } from '../../../src/poller/commands/identity-check.ts'
import type { TransportLimits } from '../../../src/poller/commands/limits.ts'
import { LoginGate } from '../../../src/poller/commands/login-gate.ts'
import { SshRunner } from '../../../src/poller/commands/ssh-runner.ts'
import type { UserLogin } from '../../../src/settings/devices/credential.ts'
import { installSystemCas } from '../../support/notifier/certificate.ts'

const A = { text: 'show a', format: 'text' }
const B = { text: 'show b', format: 'text' }
const C = { text: 'show c', format: 'text' }
const DEVICE = { os: 'nxos', transport: 'ssh', commands: { 'show a': 'A', 'show b': 'B', 'show c': 'C' } }
const answered = (output: unknown) => ({ state: 'answered', output })
const failed = (reason: string) => ({ state: 'failed', reason: expect.stringContaining(reason) })
/** Longer than any test, so that only the limit under test can end a command. */
const PATIENT_MS = 200_000

async function start<R extends Replay>(replay: R): Promise<R> {
  onTestFinished(() => replay.remove())
  await replay.start()
  return replay
}

interface Access {
  readonly login?: UserLogin
  readonly gate?: LoginGate
  readonly identity?: ConstructorParameters<typeof IdentityCheck>[0]
}

function open(
  replay: Pick<Replay, 'address' | 'port' | 'fingerprint'>,
  { login, identity, gate = new LoginGate() }: Access = {},
) {
  const limits: { -readonly [K in keyof TransportLimits]: TransportLimits[K] } = {
    ...{ silenceMs: PATIENT_MS, loginMs: PATIENT_MS, maxAnswerBytes: 200_000 },
    getTimeoutMs: () => PATIENT_MS,
  }
  const options = {
    ...{ address: replay.address, port: replay.port, limits },
    vendor: {
      maskSecrets: (text: string) => text.replace(/key \S+/, 'key <masked>'),
      classifyError: (text: string) =>
        text.startsWith('Syntax error') ? ('unsupported' as const) : undefined,
    },
    identity: new IdentityCheck(identity ?? { pin: replay.fingerprint, name: 'sw1' }),
    logins: gate.open('lab'),
  }
  const runner =
    replay instanceof EapiReplay
      ? new EapiRunner(options, login?.type === 'password' ? login : REPLAY_LOGIN)
      : new SshRunner(options, login ?? (replay as SshReplay).keyLogin)
  onTestFinished(() => runner.close())
  const run = (...commands: ShowCommand[]) => runner.run(commands, new AbortController().signal)
  return { run, limits, runner }
}

function toFingerprint(privateKey: string): string {
  const publicKey = (ssh2.utils.parseKey(privateKey) as ssh2.ParsedKey).getPublicSSH()
  return `SHA256:${createHash('sha256').update(publicKey).digest('base64').replace(/=$/, '')}`
}

function generateKey(passphrase: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'key-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  execFileSync('ssh-keygen', [
    '-q',
    '-t',
    'ed25519',
    '-a',
    '1',
    '-N',
    passphrase,
    '-f',
    join(directory, 'key'),
  ])
  return readFileSync(join(directory, 'key'), 'utf8')
}

describe.each([
  ['eAPI', () => start<EapiReplay | SshReplay>(new EapiReplay(DEVICE))],
  ['SSH', () => start<EapiReplay | SshReplay>(new SshReplay(DEVICE))],
])('the runner for %s, against a replay', (_, startReplay) => {
  test('shares one login, sends only show commands, and sees a changed output', async () => {
    const replay = await startReplay()
    const { run } = open(replay)
    const [first, second] = await Promise.all([run(A, { ...B, text: 'show b ; reload' }, C), run(B)])
    expect(first).toEqual([answered('A'), failed('not a plain show command'), answered('C')])
    expect(second).toEqual([answered('B')])
    replay.setOutput('show a', 'ä')
    expect(await run(A)).toEqual([answered('ä')])
    expect(replay.logins).toBe(1)
    expect(replay.commands.toSorted()).toEqual(['show a', 'show a', 'show b', 'show c'])
  })

  test('loses only the command that is missing, endless or slow', async () => {
    const replay = await startReplay()
    const { run, limits } = open(replay)
    replay.setOutput('show b', undefined)
    const missing =
      replay instanceof EapiReplay ? { state: 'unsupported' } : answered(expect.stringMatching(/^Syn/))
    expect(await run(A, B, C)).toEqual([answered('A'), missing, answered('C')])
    replay.setFault('show b', 'endless')
    expect(await run(A, B, C)).toEqual([answered('A'), failed('show b: the answer exceeds'), answered('C')])
    replay.setFault('show b', 'slow')
    limits.getTimeoutMs = (command) => (command === B ? 100 : PATIENT_MS)
    // More often than the device has channels.
    for (let i = 0; i < 5; i++)
      expect(await run(A, B, C)).toEqual([answered('A'), failed('took more than 0.1 s'), answered('C')])
  })

  test('tries a wrong credential once', async () => {
    const replay = await startReplay()
    const login =
      replay instanceof EapiReplay
        ? { ...REPLAY_LOGIN, password: 'Tr0ub4dor' }
        : { ...replay.keyLogin, key: generateKey('') }
    const error = await open(replay, { login })
      .run(A, B, C)
      .catch((error: Error) => error)
    expect(error).toBeInstanceOf(LoginRefusedError)
    expect(String(error)).toMatch(/rejects the user \S+ or the (password|key)$/)
    expect([replay.logins, replay.commands]).toEqual([1, []])
  })

  test('identifies without a login, reconnects, and sends no credential to another identity', async () => {
    const replay = await startReplay()
    await expect(open(replay, { identity: { pin: undefined, name: 'sw1' } }).run(A)).rejects.toThrow(
      'not trusted',
    )
    const pins: (string | undefined)[] = []
    const identifier = open(replay, { identity: { pin: undefined, onIdentified: (one) => pins.push(one) } })
    await expect(identifier.run(A)).rejects.toThrow(LoginWithheldError)
    expect(replay.logins).toBe(0)
    const { run } = open(replay, { identity: { pin: pins[0], name: 'sw1' } })
    await run(A)
    await replay.stop()
    await expect(run(A)).rejects.toThrow(DeviceUnreachableError)
    await replay.start()
    expect(await run(A)).toEqual([answered('A')])
    expect(pins).toEqual([replay.fingerprint])
    await replay.replaceIdentity()
    const error = await run(A).catch((error: Error) => error)
    expect(error).toBeInstanceOf(LoginWithheldError)
    expect(String(error)).toContain(`\`netq accept device sw1 ${replay.fingerprint}\``)
    expect(replay.logins).toBe(2)
  })

  test('finds a silent device unreachable before a command times out', async () => {
    const replay = await startReplay()
    const { run, limits } = open(replay)
    await run(A)
    if (replay instanceof EapiReplay) replay.isFrozen = true
    else replay.freeze()
    limits.silenceMs = 100
    // On the kept connection, and then on a new one.
    for (let i = 0; i < 2; i++) await expect(run(A, B)).rejects.toThrow(/^no answer from/)
  })
})

describe('eAPI', () => {
  test("Debian's pyeapi accepts the replay", async () => {
    const commands = { 'show version': { version: '4.30.1F' }, 'show clock': { output: 'noon\n' } }
    const { port } = await start(new EapiReplay({ ...DEVICE, commands }))
    const script = `
import json, pyeapi, sys
node = pyeapi.connect(host='127.0.0.1', port=sys.argv[1], username=sys.argv[2], password=sys.argv[3], return_node=True)
results = [answer['result'] for answer in node.enable(['show version', 'show clock'])]
try: node.run_commands(['show version', 'show nothing'])
except pyeapi.eapilib.CommandError as error: print(json.dumps([results, error.error_code]))`
    const args = ['-c', script, String(port), REPLAY_LOGIN.user, REPLAY_LOGIN.password]
    const { stdout } = await promisify(execFile)('/usr/bin/python3', args)
    expect(JSON.parse(stdout)).toEqual([Object.values(commands), 1002])
  })

  test('each format is one list on a kept connection, and an error is masked', async () => {
    const commands = {
      'show a': { a: 1 },
      'show b': { output: 'B' },
      'show c': { errors: ['bad key hunter2'] },
    }
    const replay = await start(new EapiReplay({ ...DEVICE, commands }))
    const { run, runner } = open(replay)
    const a = { ...A, format: 'json' }
    const b = { ...B, format: 'json' }
    const c = { ...C, format: 'json' }
    expect(await run(b, B, c, a)).toEqual([
      ...[{ state: 'unsupported' }, answered('B')],
      ...[{ state: 'failed', reason: 'show c: bad key <masked>' }, answered({ a: 1 })],
    ])
    // One was for the login.
    expect(replay.connections).toBe(2)
    replay.sessions.clear()
    expect(await run(B)).toEqual([answered('B')])
    runner.close()
    await expect.poll(() => replay.sessions.size).toBe(0)
  })

  test('closing during a request leaves no connection', async () => {
    const replay = await start(new EapiReplay(DEVICE))
    const { run, runner } = open(replay)
    await run(A)
    replay.setFault('show b', 'slow')
    const pending = run(B)
    await expect.poll(() => replay.commands).toContain('show b')
    runner.close()
    await expect(pending).rejects.toThrow()
    await expect.poll(() => replay.sockets.size).toBe(0)
  })

  test('without a login page, each request has the password', async () => {
    const replay = await start(new EapiReplay(DEVICE))
    replay.hasLoginPage = false
    const { run } = open(replay)
    expect(await run(A)).toEqual([answered('A')])
    replay.password = 'another'
    replay.logins = 0
    await expect(run(A, B)).rejects.toThrow(LoginRefusedError)
    expect(replay.logins).toBe(1)
  })

  test('without a login page, a changed password is refused fewer than five times', async () => {
    const replay = await start(new EapiReplay(DEVICE))
    replay.hasLoginPage = false
    const gate = new LoginGate()
    const devices = Array.from({ length: 6 }, () => open(replay, { gate }))
    for (const { run } of devices) await run(A)
    replay.password = 'another'
    replay.logins = 0
    for (const { run } of devices) await expect(run(A)).rejects.toThrow(LoginRefusedError)
    expect(replay.logins).toBe(4)
  })

  test('a certificate from a system CA needs no pin, unless it is for another name', async () => {
    const replay = await start(new EapiReplay(DEVICE))
    installSystemCas(replay.identity.certificate)
    const identity = { pin: undefined, name: 'sw1' }
    expect(await open(replay, { identity }).run(A)).toEqual([answered('A')])
    const other = new EapiReplay(DEVICE, { address: '127.0.0.2' })
    other.identity = replay.identity
    await expect(open(await start(other), { identity }).run(A)).rejects.toThrow('is not trusted')
  })
})

describe('SSH', () => {
  test('an old device with one channel is read', async () => {
    const settings = ['KexAlgorithms diffie-hellman-group14-sha1', 'Ciphers aes128-cbc', 'MaxSessions 1']
    const replay = await start(new SshReplay(DEVICE, { settings }))
    // Only the sshd of root can check a password.
    const { run } = open(replay, process.getuid?.() === 0 ? { login: REPLAY_LOGIN } : {})
    expect(await run(A, B, C)).toEqual(['A', 'B', 'C'].map(answered))
  })

  /** A fake device, for what sshd does only with PAM. It accepts REPLAY_LOGIN and any key. */
  async function startFakeDevice(methods: ssh2.AuthenticationType[]) {
    const attempts: string[] = []
    const hostKey = generateKey('')
    const server = new ssh2.Server({ hostKeys: [hostKey] }, (client) => {
      client.on('error', () => {})
      client.on('authentication', (context) => {
        const judge = (password?: string) => {
          attempts.push(context.method)
          if (password === REPLAY_LOGIN.password) context.accept()
          else if (context.method === 'keyboard-interactive')
            context.prompt('Password: ', ([one]) => judge(one))
          else context.reject(methods)
        }
        if (context.method === 'password') judge(context.password)
        else if (context.method === 'keyboard-interactive')
          context.prompt('Password: ', ([one]) => judge(one))
        else if (context.method === 'publickey') context.accept()
        else context.reject(methods)
      })
      client.on('session', (acceptSession) =>
        acceptSession().on('exec', (accept, _, { command }) => {
          const channel = accept()
          channel.write('half')
          channel.exit(command === 'show a' ? 0 : 1)
          channel.end()
        }),
      )
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const target = {
      address: '127.0.0.1',
      port: (server.address() as AddressInfo).port,
      fingerprint: toFingerprint(hostKey),
    }
    const runAs = (login: UserLogin) => open(target, { login }).run(A, B)
    return { attempts, runAs }
  }
  const ANSWERS = [answered('half'), failed('it ended with status 1')]

  test.each([
    [['keyboard-interactive', 'password'], 'password'],
    [['publickey', 'keyboard-interactive'], 'keyboard-interactive'],
  ] as const)('of the methods %j, only %s is tried, and once', async (methods, chosen) => {
    const { attempts, runAs } = await startFakeDevice([...methods])
    await expect(runAs({ ...REPLAY_LOGIN, password: 'wrong' })).rejects.toThrow(LoginRefusedError)
    expect(attempts).toEqual([chosen])
    expect(await runAs(REPLAY_LOGIN)).toEqual(ANSWERS)
  })

  test.each([
    ['the poller', LoginAbortedError],
    ['the device', LoginRefusedError],
  ])('tells that %s has cut off a login', async (closer, expected) => {
    const hostKey = generateKey('')
    const server = new ssh2.Server({ hostKeys: [hostKey] }, (client) => {
      client.on('error', () => {})
      client.on('authentication', (context) => {
        if (context.method !== 'password') context.reject(['password'])
        else if (closer === 'the device') client.end()
        else runner.close()
      })
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const target = {
      address: '127.0.0.1',
      port: (server.address() as AddressInfo).port,
      fingerprint: toFingerprint(hostKey),
    }
    const { run, runner } = open(target, { login: REPLAY_LOGIN })
    await expect(run(A)).rejects.toThrow(expected)
  })

  test('an encrypted key needs its passphrase', async () => {
    const { runAs } = await startFakeDevice(['publickey'])
    const login = { type: 'ssh-key', user: 'netq', key: generateKey('open sesame') } as const
    await expect(runAs({ ...login, passphrase: 'wrong' })).rejects.toThrow('the passphrase is wrong')
    await expect(runAs(REPLAY_LOGIN)).rejects.toThrow('takes no password')
    expect(await runAs({ ...login, passphrase: 'open sesame' })).toEqual(ANSWERS)
  })
})

describe('privileged mode in eAPI', () => {
  async function startDevice(enableSecret?: string) {
    const commands = { 'show a': { output: 'A' }, 'show b': { output: 'B' }, 'show c': { output: 'C' } }
    const replay = await start(new EapiReplay({ os: 'eos', transport: 'eapi', commands }))
    replay.privileged.add('show b')
    return Object.assign(replay, { enableSecret })
  }

  test.each([undefined, 's3cond'])(
    'is entered only for a command that needs it, with the secret %s',
    async (enable) => {
      const replay = await startDevice(enable)
      const { run } = open(replay, { login: { ...REPLAY_LOGIN, enable } })
      expect(await run(A, B, C)).toEqual(['A', 'B', 'C'].map(answered))
      replay.commands.length = 0
      await run(A)
      await run(B)
      expect(replay.commands).toEqual(['show a', 'enable', 'show b'])
    },
  )

  test('is tried with a wrong secret on three devices at most', async () => {
    const replay = await startDevice('s3cond')
    const login = { ...REPLAY_LOGIN, enable: 'wrong' }
    for (let i = 0; i < 5; i++)
      expect(await open(replay, { login }).run(B)).toEqual([failed('enable secret')])
    expect(replay.commands.filter((command) => command === 'enable')).toHaveLength(3)
  })

  test('costs only that command if it is refused, and is not tried at each poll', async () => {
    const replay = await startDevice('s3cond')
    const { run } = open(replay)
    for (let i = 0; i < 2; i++)
      expect(await run(A, B, C)).toEqual([answered('A'), failed('enable secret'), answered('C')])
    expect(replay.commands.filter((command) => command === 'enable')).toHaveLength(1)
  })
})

describe('the variety of SSH servers', () => {
  test('a complaint on standard error does not spoil a complete answer', async () => {
    const replay = await start(new SshReplay(DEVICE))
    replay.setComplaint('Syntax error in a login script')
    replay.setOutput('show b', '')
    expect(await open(replay).run(A, B)).toEqual([answered('A'), answered('Syntax error in a login script')])
  })

  test.each(['rsa', 'ecdsa'])('a pinned %s key is found beside a preferred one', async (type) => {
    const directory = mkdtempSync(join(tmpdir(), 'key-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const key = join(directory, 'key')
    const [pin] = /SHA256:\S+/.exec(execFileSync('ssh-keygen', ['-t', type, '-N', '', '-f', key]).toString())
    const replay = await start(new SshReplay(DEVICE, { settings: [`HostKey ${key}`] }))
    const wrong = open(replay, { identity: { pin: `SHA256:${'a'.repeat(43)}`, name: 'sw1' } })
    await expect(wrong.run(A)).rejects.toThrow(`netq accept device sw1 ${replay.fingerprint}`)
    expect(replay.logins).toBe(0)
    expect(await open(replay, { identity: { pin } }).run(A)).toEqual([answered('A')])
  })

  test('a fixed group is used, and group exchange never', async () => {
    const offer = (more: string) =>
      start(
        new SshReplay(DEVICE, { settings: [`KexAlgorithms diffie-hellman-group-exchange-sha256${more}`] }),
      )
    expect(await open(await offer(',diffie-hellman-group14-sha1')).run(A)).toEqual([answered('A')])
    await expect(open(await offer('')).run(A)).rejects.toThrow('fixed Diffie-Hellman group')
  })
})
