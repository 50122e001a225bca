import { Agent, type AgentOptions } from 'node:http'
import type { Socket } from 'node:net'
import {
  connectTls,
  getPeerFingerprint,
  type TlsConnectOptions,
} from '../../base/platform/net/tls-connect.ts'
import { PROBLEM_CONTENT_TYPE } from '../../protocol/messages/problem.ts'
import type { Destination } from './request.ts'

export interface PinnedPoolOptions extends TlsConnectOptions {
  /** Connections kept open per server. With 0, each request uses a new connection. */
  readonly maxKeepAliveSockets: number
}

/** Checks the SHA-256 of a server's self-signed certificate. If it throws, nothing is sent. */
export type CertificateVerifier = (fingerprint: string | undefined, socket: Socket) => void

/** TLS connections to netq servers, which are authenticated solely by a pinned certificate. */
export class PinnedPool {
  private readonly agent: Agent

  constructor(options: PinnedPoolOptions) {
    const maxSockets = options.maxKeepAliveSockets
    this.agent = createAgent(
      (target) => connectTls(target, options),
      maxSockets > 0 ? { keepAlive: true, maxSockets } : {},
    )
  }

  getDestination(host: string, port: number, verifyCertificate: CertificateVerifier): Destination {
    return {
      host,
      port,
      agent: this.agent,
      headers: { accept: PROBLEM_CONTENT_TYPE },
      verifySocket: (socket) => verifyCertificate(getPeerFingerprint(socket), socket),
    }
  }

  close(): void {
    this.agent.destroy()
  }
}

/**
 * Creates an agent that gets its connections from `connect`. Unlike Node's HTTPS agent, it hands out a
 * connection only after the handshake, and resumes no TLS session, which would present no certificate.
 */
export function createAgent(
  connect: (target: { host: string; port: number }) => Promise<Socket>,
  options: AgentOptions,
): Agent {
  const agent = new Agent(options)
  agent.createConnection = ({ host, port }, done) => {
    connect({ host: host!, port: Number(port) }).then(
      (socket) => done?.(null, socket),
      (error: Error) => done?.(error, undefined as never),
    )
    return undefined
  }
  return agent
}
