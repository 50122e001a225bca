import type { ShowCommand } from '../../collect/vendors/vendor.ts'

export type CommandAnswer =
  /** eAPI gives a decoded value for a `json` command. Everything else is a string. */
  | { readonly state: 'answered'; readonly output: unknown }
  /** The device lacks the command, or its JSON form. */
  | { readonly state: 'unsupported' }
  /** The response was an error, too slow or too large. `reason` is a lowercase clause. */
  | { readonly state: 'failed'; readonly reason: string }

/** A transport for show commands. It logs in on first use, and keeps the connection open. */
export interface CommandRunner {
  /**
   * Returns one response per command, whatever happens to the others. Rejects with DeviceUnreachableError or
   * LoginRefusedError if none can be sent. Two calls may overlap, and then share one login.
   */
  run(commands: readonly ShowCommand[], signal: AbortSignal): Promise<CommandAnswer[]>
  close(): void
}
