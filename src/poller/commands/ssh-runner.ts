import type { ShowCommand } from '../../collect/vendors/vendor.ts'
import type { UserLogin } from '../../settings/devices/credential.ts'
import type { CommandAnswer, CommandRunner } from './runner.ts'
import { sendShowCommands } from './show-guard.ts'
import { SshConnection } from './ssh-connection.ts'
import type { TransportOptions } from './transport.ts'

/** Fewer than a connection allows, so that a poll of long tables leaves a channel for the state. */
const CHANNELS_PER_RUN = 2

/** Sends show commands on a kept SSH connection. */
export class SshRunner implements CommandRunner {
  private readonly options: TransportOptions
  private readonly login: UserLogin
  private connection: SshConnection | undefined
  private isClosed = false

  constructor(options: TransportOptions, login: UserLogin) {
    this.options = options
    this.login = login
  }

  run(commands: readonly ShowCommand[], signal: AbortSignal): Promise<CommandAnswer[]> {
    return sendShowCommands(commands, async (allowed) => {
      if (allowed.length === 0) return new Map()
      const previous = this.connection
      const connection = this.connect()
      await connection.client
      try {
        return await executeAll(connection, allowed, signal)
      } catch (error) {
        // A device that has restarted resets the kept connection only when it is used.
        if (connection !== previous || connection.wasSilent || signal.aborted) throw error
        return executeAll(this.connect(), allowed, signal)
      }
    })
  }

  close(): void {
    this.isClosed = true
    this.connection?.close()
  }

  private connect(): SshConnection {
    if (this.isClosed) throw new Error('the session was closed')
    if (this.connection?.isUsable) return this.connection
    this.connection?.close()
    this.connection = new SshConnection(this.options, this.login)
    return this.connection
  }
}

async function executeAll(
  connection: SshConnection,
  commands: readonly ShowCommand[],
  signal: AbortSignal,
): Promise<Map<ShowCommand, CommandAnswer>> {
  const answers = new Map<ShowCommand, CommandAnswer>()
  const queue = commands.values()
  const work = async () => {
    for (const command of queue) answers.set(command, await connection.execute(command, signal))
  }
  await Promise.all(Array.from({ length: CHANNELS_PER_RUN }, work))
  return answers
}
