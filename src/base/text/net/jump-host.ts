import { isIP } from 'node:net'
import { formatEndpoint, parseEndpoint } from './endpoint.ts'

const SSH_PORT = 22

export interface JumpAddress {
  /** If absent, that of the credential. */
  readonly user: string | undefined
  readonly address: string
  readonly port: number
}

/** Parses one hop of OpenSSH's ProxyJump: `[user@]host[:port]`. */
export function parseJumpHost(text: string): JumpAddress | undefined {
  const [, user, rest = ''] = /^(?:ssh:\/\/)?(?:([\w.@\\-]{1,64})@)?([^@]{1,260})$/.exec(text) ?? []
  const { host = rest, port = SSH_PORT } = parseEndpoint(rest) ?? {}
  const isValid = isIP(host) !== 0 || /^(?![\d.]+$)\w[\w.-]*$/.test(host)
  return isValid ? { user, address: host.toLowerCase(), port } : undefined
}

export const formatJumpHost = ({ user, address, port }: JumpAddress): string =>
  `${user ? `${user}@` : ''}${port === SSH_PORT ? address : formatEndpoint(address, port)}`

/** True if both name one server, and so one host key. */
export function isSameJumpHost(...texts: [string | undefined, string | undefined]): boolean {
  const [first, second] = texts.map((text) => text?.replace(/^.*@/, ''))
  return first !== undefined && first === second
}
