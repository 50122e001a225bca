import { createInterface } from 'node:readline'
import { OPERATOR } from '../base-image.ts'
import type { UmlMachineSet } from './machine-set.ts'

/**
 * Takes commands from the terminal, `<machine> <command>` a line, and carries them out as the page's
 * operator. Commands of several machines go on beside each other. Resolves at the end of the input, when all
 * have ended.
 */
export async function runPrompt(set: UmlMachineSet): Promise<void> {
  const running: Promise<void>[] = []
  const lines = createInterface({ input: process.stdin })
  for await (const line of lines) {
    const [name = '', ...words] = line.trim().split(' ')
    if (name === '') continue
    const machine = set.getMachine(name)
    if (!machine || words.length === 0) {
      process.stdout.write(
        `${set.machines.map((one) => one.name).join(', ')}: one of them first, then a command.\n`,
      )
      continue
    }
    const command = machine.type(OPERATOR, words.join(' ')).then(({ out, err, status }) => {
      process.stdout.write(`${out}${err}${name}: ${status === 0 ? 'done' : `exit status ${status}`}\n`)
    })
    running.push(command)
  }
  await Promise.all(running)
}
