/** The dialog of `netq setup`. A question is repeated until its answer is valid. */

import { UserError } from '../../protocol/messages/exit-status.ts'
import { type CommandIo, readAnswer } from '../core/io.ts'

export interface AnswerRule {
  /** Returns why the answer is invalid, without quoting it. */
  findProblem?(answer: string): string | undefined
  readonly isSecret?: boolean
}

export class Questioner {
  /** False with `yes` or without a terminal. Every answer is then '' or no. */
  readonly isInteractive: boolean
  answerCount = 0
  private readonly io: CommandIo

  constructor(io: CommandIo, isInteractive: boolean) {
    this.io = io
    this.isInteractive = isInteractive
  }

  async ask(question: string, { findProblem, isSecret }: AnswerRule = {}): Promise<string> {
    if (!this.isInteractive) return ''
    for (;;) {
      const line = isSecret
        ? (await this.io.readSecrets!([`${question} `]))[0]
        : await readAnswer(`${question} `)
      if (line === undefined)
        throw new UserError(
          'setup was canceled. The steps above are in effect, and it is safe to run it again.',
        )
      const answer = line.trim()
      const problem = findProblem?.(answer)
      if (problem === undefined) {
        this.answerCount++
        return answer
      }
      await this.io.err(`${problem}\n`)
    }
  }

  async confirm(question: string, isYesDefault: boolean): Promise<boolean> {
    if (!this.isInteractive) return false
    const answer = await this.ask(`${question} ${isYesDefault ? '[Y/n]' : '[y/N]'}`, {
      findProblem: (text) => (/^(y|yes|n|no)?$/i.test(text) ? undefined : 'Answer y or n.'),
    })
    return answer === '' ? isYesDefault : /^y/i.test(answer)
  }
}
