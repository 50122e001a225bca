import type { CommandIo } from './io.ts'

/**
 * What was said before a question is not said again after the answer: the daemon, asked a second time with
 * the operator's consent, begins with its plan once more. What has changed meanwhile is another line, and is
 * said.
 */
export class OutputDeduper {
  private readonly io: CommandIo
  private readonly decoder = new TextDecoder()
  private readonly lines: string[] = []
  private partialLine = ''

  constructor(io: CommandIo) {
    this.io = io
  }

  /** For the first answer, which is kept. */
  readonly record: CommandIo['out'] = async (text, goesOn) => {
    this.lines.push(...this.takeLines(text, goesOn))
    await this.io.out(text, goesOn)
  }

  /** For the second: lines of the first are left out, each as often as it was said. */
  readonly printUnseen: CommandIo['out'] = async (text, goesOn = false) => {
    const unsaid = this.takeLines(text, goesOn).filter((line) => {
      const at = this.lines.indexOf(line)
      if (at >= 0) this.lines.splice(at, 1)
      return at < 0
    })
    await this.io.out(unsaid.join(''), goesOn)
  }

  /** The lines that are whole now, with their ends; at the end of a text, what is left of it too. */
  private takeLines(text: string | Uint8Array, goesOn = false): string[] {
    this.partialLine += typeof text === 'string' ? text : this.decoder.decode(text, { stream: goesOn })
    const lines = this.partialLine.split(/(?<=\n)/)
    this.partialLine = goesOn && !lines.at(-1)!.endsWith('\n') ? lines.pop()! : ''
    return lines.filter((line) => line !== '')
  }
}
