import { join, resolve } from 'node:path'

type Environment = Readonly<Record<string, string | undefined>>

const DEFAULT_DIRECTORY = '/var/lib/netq-lab'
/** A unix socket path has at most 107 bytes, of which the server's longest takes 52. */
export const MAX_ROOT_BYTES = 55
const MAX_DIRECTORY_NAME_CHARS = 24
const DIGEST_CHARS = 7

/** A lab's name becomes that of a directory, and is printed in commands. */
const isValidLabName = (name: string): boolean => /^\w[\w.+-]{0,99}$/.test(name)

/** Returns the directories that all watched labs share. */
export function resolveLabDirectories(env: Environment) {
  const base = resolve(env.NETQ_LAB_DIR || DEFAULT_DIRECTORY)
  return { base, running: join(base, 'watched'), kept: join(base, 'kept') }
}

/** Returns the files of one watched lab. Throws if the name is invalid. */
export function resolveLabPaths(name: string, env: Environment) {
  if (!isValidLabName(name))
    throw new Error('a lab name has up to 100 letters, digits, dots, dashes, plus signs or underscores')
  const { running, kept } = resolveLabDirectories(env)
  const directory = join(running, toDirectoryName(name))
  return {
    /** Exists while the lab is watched. */
    directory,
    state: join(directory, STATE_FILE),
    log: join(directory, 'watch.log'),
    serverLog: join(directory, 'server.log'),
    /** The server's root directory, or with `--keep` a link to `kept`. */
    root: join(directory, 'ts'),
    kept: join(kept, toDirectoryName(name)),
  }
}

export type LabPaths = ReturnType<typeof resolveLabPaths>

export const STATE_FILE = 'watch.json'

/** The digest is not from node:crypto, which would slow the start of every `netq` command. */
function toDirectoryName(name: string): string {
  if (name.length <= MAX_DIRECTORY_NAME_CHARS) return name
  const digest = [...name].reduce((sum, char) => (Math.imul(sum, 31) + char.charCodeAt(0)) >>> 0, 0)
  return `${name.slice(0, MAX_DIRECTORY_NAME_CHARS - DIGEST_CHARS - 1)}~${digest.toString(36)}`
}
