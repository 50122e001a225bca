import type { ShowCommand } from '../../src/collect/vendors/vendor.ts'
import type { CommandAnswer, CommandRunner } from '../../src/poller/commands/runner.ts'

/** By command: the text that the device printed, or an element of eAPI's `result`. */
export type RecordedCommands = Readonly<Record<string, unknown>>

/** A fake transport that answers from a recording. The device lacks each command that was not recorded. */
export class RecordedRunner implements CommandRunner {
  /** Replace it to change the device's state. */
  commands: RecordedCommands

  constructor(commands: RecordedCommands) {
    this.commands = commands
  }

  async run(commands: readonly ShowCommand[]): Promise<CommandAnswer[]> {
    return commands.map((command) => this.answer(command))
  }

  close(): void {}

  private answer({ text, format }: ShowCommand): CommandAnswer {
    // A recording made over SSH has the pipe that eAPI's commands lack.
    const recorded = this.commands[text] ?? (format === 'json' ? this.commands[`${text} | json`] : undefined)
    if (recorded == null) return { state: 'unsupported' }
    if (typeof recorded === 'string') return { state: 'answered', output: recorded }
    const { output } = recorded as { readonly output?: unknown }
    if ((typeof output === 'string') !== (format === 'text')) return { state: 'unsupported' }
    return { state: 'answered', output: format === 'text' ? output : recorded }
  }
}
