import { existsSync } from 'node:fs'
import type { ClientRequest, IncomingMessage } from 'node:http'
import type { SocketEndpoint } from '../../tables/core/script.ts'
import { loadHttpModule } from './unix-http.ts'

/**
 * Hears a daemon that says on its socket when something has changed, in an answer that never ends. What it
 * says is not read: its sources tell how things are.
 */
export class SocketWatch {
  private readonly daemon: SocketEndpoint
  private readonly said: () => void
  private call: ClientRequest | undefined

  /** @param said called for all that it says, and once it is heard: nobody knows what was said before */
  constructor(daemon: SocketEndpoint, said: () => void) {
    this.daemon = daemon
    this.said = said
  }

  /**
   * Listens, where that is not so yet and the daemon runs. To be called every so often: a daemon comes, is
   * restarted, and goes. That it cannot be asked is said by the sources that it stands for.
   */
  ensureStarted(): void {
    const { name, path, socket, pidFile } = this.daemon
    if (this.call || !existsSync(socket) || !existsSync(pidFile)) return
    const call = loadHttpModule().request({ socketPath: socket, path, headers: { host: name }, agent: false })
    this.call = call
    const over = () => {
      if (this.call === call) this.call = undefined
    }
    call.on('response', (reply: IncomingMessage) => {
      if (reply.statusCode !== 200) return call.destroy()
      this.said()
      reply.on('data', this.said)
    })
    call.on('error', () => {})
    call.on('close', over)
    call.end()
  }

  stop(): void {
    this.call?.destroy()
    this.call = undefined
  }
}
