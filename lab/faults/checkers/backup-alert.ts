import { dropRepeats, type ReceivedEvent } from '../testbed/receiver.ts'

/**
 * Requires one page that names a backup directory that hangs.
 * @param events what the pager got since it began to hang
 * @param directories the paths below a server's root
 */
export function findBackupAlertViolation(
  events: readonly ReceivedEvent[],
  directories: readonly string[],
): string | undefined {
  const pages = dropRepeats(events).filter(
    ({ recovers, message }) => !recovers && directories.some((directory) => message.includes(directory)),
  )
  if (pages.length === 1) return undefined
  const messages = pages.map(({ message }) => ` | ${message}`).join('')
  return `${pages.length} pages name ${directories.join(' or ')}${messages}`
}
