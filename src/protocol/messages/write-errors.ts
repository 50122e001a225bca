/**
 * Explains a Redis error that means the master rejected a write and changed nothing. Returns undefined for
 * any other error. It takes the message, because errors from a peer arrive as text.
 */
export function explainWriteRejection(message: string): string | undefined {
  if (message.startsWith('NOREPLICAS')) return 'no replica is connected'
  if (message.startsWith('MISCONF')) return 'it cannot write to its disk'
  if (message.startsWith('READONLY')) return 'it was just demoted to a replica'
  return undefined
}

/** Reports whether Redis rejected a call because its library lacks the function. */
export function isMissingFunction(message: string): boolean {
  return message.includes('Function not found')
}
