/**
 * Why Redis took no write, and so changed nothing, by the code of its refusal: a clause about the master.
 * Undefined: it is another error. Those of another server come here with its words.
 */
export function explainWriteRejection(message: string): string | undefined {
  if (message.startsWith('NOREPLICAS')) return 'no replica is connected'
  if (message.startsWith('MISCONF')) return 'it cannot write to its disk'
  if (message.startsWith('READONLY')) return 'it was just demoted to a replica'
  return undefined
}
