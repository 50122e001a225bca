import { loadLibc } from './ffi.ts'

/** From malloc.h. */
const M_TRIM_THRESHOLD = -1
const M_MMAP_THRESHOLD = -3

export interface MallocControl {
  /** Free blocks beyond this size go back to the kernel. glibc would raise it to the largest block. */
  setThreshold(bytes: number): void
  /** Returns the free pages within all arenas. */
  trim(): void
}

export async function loadMallocControl(): Promise<MallocControl> {
  const libc = await loadLibc()
  const mallopt = libc.func('int mallopt(int name, int value)')
  const trim = libc.func('int malloc_trim(size_t pad)')
  return {
    setThreshold(bytes) {
      mallopt(M_MMAP_THRESHOLD, bytes)
      mallopt(M_TRIM_THRESHOLD, 2 * bytes)
    },
    trim: () => void trim(0),
  }
}
