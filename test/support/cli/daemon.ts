import { mkdirSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { dirname } from 'node:path'

export interface RecordedRequest {
  readonly path: string
  readonly body: unknown
}

/** A fake daemon on a unix socket. Records each request and responds through a callback. */
export class FakeDaemon {
  readonly requests: RecordedRequest[] = []
  private readonly server: Server

  private constructor(
    respond: (recorded: RecordedRequest, response: ServerResponse, request: IncomingMessage) => void,
  ) {
    this.server = createServer((request, response) => {
      const chunks: Buffer[] = []
      request.on('data', (chunk) => chunks.push(chunk))
      request.on('end', () => {
        const recorded = { path: request.url ?? '', body: JSON.parse(Buffer.concat(chunks).toString()) }
        this.requests.push(recorded)
        respond(recorded, response, request)
      })
    })
  }

  static async listen(
    socket: string,
    respond: (recorded: RecordedRequest, response: ServerResponse, request: IncomingMessage) => void,
  ): Promise<FakeDaemon> {
    mkdirSync(dirname(socket), { recursive: true })
    const daemon = new FakeDaemon(respond)
    await new Promise<void>((resolve) => daemon.server.listen(socket, resolve))
    return daemon
  }

  close(): Promise<void> {
    this.server.closeAllConnections()
    return new Promise((resolve) => this.server.close(() => resolve()))
  }
}
