import { createInterface } from 'node:readline'
import { OPERATOR } from '../base-image.ts'
import type { UmlMachineSet } from './machine-set.ts'

/**
 * Reads `<machine> <command>` lines from the terminal and runs them concurrently as the operator. Resolves
 * after end of input, once all commands have finished.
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
        `${set.machines.map((one) => one.name).join(', ')}: enter one of these names, then a command.\n`,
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
