import type { ShowCommand } from '../../collect/vendors/vendor.ts'
import type { CommandAnswer } from './runner.ts'

/** EOS reads a lone `$` as "all". */
const WORD = String.raw`(?:[\w.:/,-]+|\$)`
/** With both a bar and a space, a shell that ignores the quotes could see a pipe with an argument. */
const PATTERN = String.raw`(?:[\w.:^-]+|'[\w.:^*+\\|-]+'|'[\w.:^*+\\ -]+')`
/** Only pipes that format or filter. Others write files (`save`, `tee`), send mail or run a shell. */
const PIPES = [
  'json(?: native)?',
  'display (?:json|set|inheritance(?: no-comments)?)',
  'no-more',
  `(?:egrep|include|exclude|section|match|except) ${PATTERN}`,
]
const SHOW_COMMAND = new RegExp(String.raw`^show(?: ${WORD})+(?: \| ?(?:${PIPES.join('|')}))*$`)

export const isShowCommand = (text: string): boolean => SHOW_COMMAND.test(text)

/** Passes only show commands to `send`, and fails the others. */
export async function sendShowCommands(
  commands: readonly ShowCommand[],
  send: (allowed: readonly ShowCommand[]) => Promise<ReadonlyMap<ShowCommand, CommandAnswer>>,
): Promise<CommandAnswer[]> {
  const answers = await send(commands.filter(({ text }) => isShowCommand(text)))
  const refused = {
    state: 'failed',
    reason: 'the command was not sent: it is not a plain show command',
  } as const
  return commands.map((command) => answers.get(command) ?? refused)
}
