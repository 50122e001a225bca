import { constants } from 'node:os'
import { loadKoffi, loadLibc } from './ffi.ts'

/* Account lookups through the name service switch. They block, so use them only in helper processes. */

const NGROUPS_MAX = 65_536
/** Holds struct passwd (48 bytes) or struct spwd (72). */
const ENTRY_BYTES = 128
const ENTRY_TEXT_BYTES = 65_536

/** `unavailable`: a source, such as a directory server, did not answer. */
export type NssResult<T> = T | 'missing' | 'unavailable'

export interface UnixAccount {
  readonly uid: number
  readonly gid: number
}

export async function lookUpUnixAccount(user: string): Promise<NssResult<UnixAccount>> {
  const ffi = await loadKoffi()
  // On all 64-bit Linux, struct passwd starts with two pointers (name, password), then uid and gid.
  return lookUpEntry('getpwnam_r', user, (entry) => ({
    uid: ffi.decode(entry, 16, 'uint32_t') as number,
    gid: ffi.decode(entry, 20, 'uint32_t') as number,
  }))
}

/** `passwd -l` and `usermod -L` put `!` before the password hash. Only root can see it. */
export async function lookUpPasswordLock(user: string): Promise<NssResult<'locked' | 'unlocked'>> {
  const ffi = await loadKoffi()
  // struct spwd starts with two pointers: name and hash.
  return lookUpEntry('getspnam_r', user, (entry) =>
    (ffi.decode(entry, 8, 'const char *') as string | null)?.startsWith('!') ? 'locked' : 'unlocked',
  )
}

/** Returns the IDs of the primary and supplementary groups. */
export async function listUnixGroups(user: string, { gid }: UnixAccount): Promise<number[]> {
  const libc = await loadLibc()
  const getgrouplist = libc.func('int getgrouplist(const char *user, uint32_t gid, void *list, void *count)')
  const groups = new Uint32Array(NGROUPS_MAX)
  const count = new Int32Array([groups.length])
  if (getgrouplist(user, gid, groups, count) < 0) throw new Error(`${user} is in too many groups`)
  return [...groups.subarray(0, count[0])]
}

/** Only the reentrant functions tell a missing entry from a failed lookup. */
async function lookUpEntry<T>(
  name: string,
  user: string,
  decode: (entry: unknown) => T,
): Promise<NssResult<T>> {
  const [ffi, libc] = await Promise.all([loadKoffi(), loadLibc()])
  const lookUp = libc.func(name, 'int', ['const char *', 'void *', 'void *', 'size_t', ffi.out('void **')])
  const entry = ffi.alloc('uint8_t', ENTRY_BYTES)
  const text = ffi.alloc('uint8_t', ENTRY_TEXT_BYTES)
  try {
    const found: [unknown] = [null]
    const errno = lookUp(user, entry, text, ENTRY_TEXT_BYTES, found)
    if (found[0] !== null) return decode(entry)
    return errno === 0 || errno === constants.errno.EACCES ? 'missing' : 'unavailable'
  } finally {
    ffi.free(entry)
    ffi.free(text)
  }
}
