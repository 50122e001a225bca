import { closeSync, openSync, readSync, statSync, watch } from 'node:fs'

export type CancelWatch = () => void

/** Calls `onMatch` once, when matching text is appended to the file. inotify adds a delay of 1-2 ms. */
export function onLogLine(
  path: string,
  pattern: RegExp,
  onMatch: (match: RegExpExecArray) => void,
): CancelWatch {
  const file = openSync(path, 'r')
  let offset = statSync(path).size
  let canceled = false
  const cancel = () => {
    if (canceled) return
    canceled = true
    watcher.close()
    closeSync(file)
  }
  const watcher = watch(path, () => {
    if (canceled) return
    const bytes = Buffer.alloc(64 * 1024)
    const read = readSync(file, bytes, 0, bytes.length, offset)
    offset += read
    const match = pattern.exec(bytes.toString('utf8', 0, read))
    if (!match) return
    onMatch(match)
    cancel()
  })
  return cancel
}
