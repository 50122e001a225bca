import { createHash } from 'node:crypto'
import type { Duplex } from 'node:stream'
import ssh2, { type Algorithms, type AnyAuthMethod, type Client, type ParsedKey } from 'ssh2'
import { errorMessage } from '../../base/platform/log.ts'
import {
  DeviceUnreachableError,
  LoginAbortedError,
  LoginRefusedError,
  LoginWithheldError,
} from '../../collect/driver.ts'
import type { UserLogin } from '../../settings/devices/credential.ts'
import { type TransportOptions, toUnreachableError } from './transport.ts'

/**
 * The weak ones come last, for old devices. The host key signs the negotiation, so no third party can force
 * them. Group exchange is not offered: ssh2 checks the server's prime on the main thread, for up to minutes.
 */
const selectAlgorithms = (excludedKeyTypes: readonly string[]) =>
  ({
    kex: {
      remove: [/group-exchange/],
      append: ['diffie-hellman-group14-sha1', 'diffie-hellman-group1-sha1'],
    },
    cipher: { append: ['aes128-cbc', 'aes192-cbc', 'aes256-cbc'] },
    serverHostKey: {
      append: ['ssh-dss'],
      remove: excludedKeyTypes.map((type) => (type === 'ssh-rsa' ? /rsa/ : type)),
    },
  }) as unknown as Algorithms
const KEEPALIVE_INTERVAL_MS = 5000

/** The server presented a key that is not trusted. */
export class HostKeyError extends LoginWithheldError {
  readonly keyType: string

  constructor(message: string, hostKey: Buffer) {
    super(message)
    this.keyType = hostKey.toString('latin1', 4, 4 + (hostKey[3] ?? 0))
  }
}

/** No trusted host key was seen before the connection failed. */
export class SshHandshakeError extends DeviceUnreachableError {}

type KeyLogin = Extract<UserLogin, { type: 'ssh-key' }>

/** Decrypting a key blocks the process for up to a second, so the devices of a credential share it. */
const parsedKeys = new WeakMap<KeyLogin, ParsedKey | Error>()

function parsePrivateKey(login: KeyLogin): ParsedKey {
  const key = parsedKeys.get(login) ?? ssh2.utils.parseKey(login.key, login.passphrase)
  parsedKeys.set(login, key)
  if (key instanceof Error || !key?.isPrivateKey())
    throw new LoginWithheldError('the private key of its credential is damaged, or the passphrase is wrong')
  return key
}

/**
 * Verifies the host key, and tries one method of authentication once. The caller destroys the socket if this
 * rejects.
 * @param socket is connecting
 */
export async function logInBySsh(
  socket: Duplex,
  options: TransportOptions,
  login: UserLogin,
  excludedKeyTypes: readonly string[],
): Promise<Client> {
  const { port, identity, logins, limits } = options
  const client = new ssh2.Client()
  const offer = Promise.withResolvers<{ methods: readonly string[]; send(method: AnyAuthMethod): void }>()
  const ready = new Promise<undefined>((resolve) => client.once('ready', () => resolve(undefined)))
  const { promise: failure, reject: fail } = Promise.withResolvers<never>()
  failure.catch(() => {})
  const refuse = () => {
    const secret = login.type === 'password' ? 'password' : 'key'
    fail(new LoginRefusedError(`SSH rejects the user ${login.user} or the ${secret}`))
  }
  let isSent = false
  const onLoss = (error: Error) => {
    const isClosedHere = socket.destroyed && !socket.readableEnded && !socket.errored
    if (!isSent) fail(explainSshError(port, error))
    else if (isClosedHere) fail(new LoginAbortedError('the session was closed'))
    // Some devices answer a wrong password by closing the connection.
    else refuse()
  }
  client.on('error', onLoss).on('change password', refuse)
  client.on('close', () => onLoss(Object.assign(new Error(), { code: 'ECONNRESET' })))
  const within = <T>(timeoutMs: number, error: Error, step: Promise<T>) => {
    // Timers run before I/O, so after a stall of this process the response may be waiting already.
    let isDone = false
    const timer = setTimeout(() => setImmediate(() => isDone || fail(error)), timeoutMs)
    return Promise.race([failure, step]).finally(() => {
      isDone = true
      clearTimeout(timer)
    })
  }
  const key = login.type === 'ssh-key' ? parsePrivateKey(login) : undefined
  const handshake = new Promise((resolve) => client.once('handshake', resolve))
  client.connect({
    sock: socket,
    username: login.user,
    algorithms: selectAlgorithms(excludedKeyTypes),
    readyTimeout: 0,
    keepaliveInterval: KEEPALIVE_INTERVAL_MS,
    hostVerifier(hostKey: Buffer) {
      const digest = createHash('sha256').update(hostKey).digest('base64').replace(/=$/, '')
      try {
        identity.verify('host key', `SHA256:${digest}`)
        return true
      } catch (error) {
        fail(new HostKeyError(errorMessage(error), hostKey))
        return false
      }
    },
    authHandler(methods, _isPartial, send) {
      // `none` only queries which methods the device takes.
      if (methods === null) send({ type: 'none', username: login.user })
      else if (isSent) refuse()
      else offer.resolve({ methods, send })
    },
  })
  await within(limits.silenceMs, toUnreachableError('SSH', port, { code: 'ETIMEDOUT' }), handshake).catch(
    (error: unknown) => {
      throw error instanceof DeviceUnreachableError ? new SshHandshakeError(error.message) : error
    },
  )
  const slow = new DeviceUnreachableError(
    `the login took more than ${limits.loginMs / 1000} s; check the device's AAA servers`,
  )
  const offered = await within(limits.loginMs, slow, Promise.race([offer.promise, ready]))
  if (!offered) return client
  const method = chooseMethod(offered.methods, login, key, refuse)
  await logins.attempt(() => {
    if (socket.destroyed) return failure
    isSent = true
    offered.send(method)
    return within(limits.loginMs, slow, ready)
  })
  return client
}

function chooseMethod(
  methods: readonly string[],
  login: UserLogin,
  key: ParsedKey | undefined,
  refuse: () => void,
): AnyAuthMethod {
  const username = login.user
  if (key && methods.includes('publickey')) return { type: 'publickey', username, key }
  if (login.type === 'password' && methods.includes('password'))
    return { type: 'password', username, password: login.password }
  if (login.type !== 'password' || !methods.includes('keyboard-interactive'))
    throw new LoginWithheldError(`its SSH server takes no ${key ? 'key' : 'password'}`)
  let isAnswered = false
  return {
    type: 'keyboard-interactive',
    username,
    prompt(_name, _instructions, _language, prompts, finish) {
      // A second prompt is another attempt, a new password or a one-time code.
      if (prompts.length > (isAnswered ? 0 : 1)) return refuse()
      isAnswered ||= prompts.length > 0
      finish(prompts.map(() => login.password))
    },
  }
}

export function explainSshError(port: number, error: Error & { level?: string }): DeviceUnreachableError {
  if (error.level === 'handshake')
    return new DeviceUnreachableError(
      `the SSH handshake on port ${port} failed; check the device's algorithms, which need ECDH or a fixed Diffie-Hellman group`,
    )
  return toUnreachableError('SSH', port, error.level === 'client-timeout' ? { code: 'ETIMEDOUT' } : error)
}
