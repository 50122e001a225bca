import { readFileSync } from 'node:fs'
import { loadKoffi, loadLibc } from './ffi.ts'

/** From asm-generic/resource.h; identical on x86-64 and arm64. */
const RLIMITS = { cpu: 0, memory: 2, core: 4 }

/**
 * AUDIT_ARCH, and the syscalls (asm/unistd.h) needed to compute and to use open descriptors. On a busy
 * machine, one of Node's threads may first run after the filter is installed. glibc then registers it with
 * set_robust_list and rseq, and aborts the process if rseq fails.
 */
const SYSCALL_TABLES = {
  x64: {
    architecture: 0xc000003e,
    seccomp: 317,
    fcntl: 72,
    // read write close fstat mmap mprotect munmap brk rt_sigaction rt_sigprocmask rt_sigreturn readv writev
    // sched_yield mremap madvise nanosleep getpid exit getrusage sigaltstack gettid futex restart_syscall
    // clock_gettime clock_nanosleep exit_group epoll_wait epoll_ctl epoll_pwait getrandom
    // set_robust_list rseq
    allowed: [
      ...[0, 1, 3, 5, 9, 10, 11, 12, 13, 14, 15, 19, 20, 24, 25, 28, 35, 39, 60, 98, 131, 186, 202, 219],
      ...[228, 230, 231, 232, 233, 281, 318, 273, 334],
    ],
  },
  arm64: {
    architecture: 0xc00000b7,
    seccomp: 277,
    fcntl: 25,
    // The x64 list without epoll_wait, which arm64 lacks.
    allowed: [
      ...[63, 64, 57, 80, 222, 226, 215, 214, 134, 135, 139, 65, 66, 124, 216, 233, 101, 172, 93, 165],
      ...[132, 178, 98, 128, 113, 115, 94, 21, 22, 278, 99, 293],
    ],
  },
}

/** From linux/filter.h and linux/seccomp.h. */
const LOAD = 0x20
const IF_EQUAL = 0x15
const IF_ABOVE = 0x25
const RETURN = 0x06
const ALLOW = 0x7fff0000
const DENY = 0x00050001
/** Offsets in struct seccomp_data. */
const SYSCALL_OFFSET = 0
const ARCH_OFFSET = 4
const ARG1_OFFSET = 24
/** fcntl commands up to this one get and set flags. Higher ones can signal other processes. */
const F_SETFL = 4
const PR_SET_NO_NEW_PRIVS = 38
const SECCOMP_SET_MODE_FILTER = 1
const SECCOMP_FILTER_FLAG_TSYNC = 1

/**
 * Irreversibly restricts this process to computing and to descriptors that are already open. It can no longer
 * open files or connections, start threads or processes, or reach other processes, even of the same user.
 * Throws if the kernel rejects the limits.
 * @param cpuSeconds CPU time after which the kernel kills the process
 * @param extraMemoryBytes memory allowed beyond the current data size
 * @returns a function that exits the process. Node's normal exit uses io_uring, which must stay blocked
 *   because it can open files.
 */
export async function applySeccompSandbox(
  cpuSeconds: number,
  extraMemoryBytes: number,
): Promise<() => never> {
  const libc = await loadLibc()
  const ffi = await loadKoffi()
  const setrlimit = libc.func('int setrlimit(int resource, void *limit)')
  // Node has reserved 570 MB after startup, of which it uses 40.
  const currentBytes = 1024 * Number(/^VmData:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))![1])
  const limits = { cpu: cpuSeconds, memory: currentBytes + extraMemoryBytes, core: 0 }
  for (const [resource, limit] of Object.entries(limits)) {
    const softAndHard = new BigUint64Array(2).fill(BigInt(limit))
    if (setrlimit(RLIMITS[resource as keyof typeof RLIMITS], softAndHard) !== 0)
      throw new Error(`cannot set the ${resource} resource limit (setrlimit failed)`)
  }
  const syscalls = SYSCALL_TABLES[process.arch as keyof typeof SYSCALL_TABLES]
  const filter = buildFilter(syscalls)
  const program = ffi.struct({ length: 'uint16_t', filter: 'void *' })
  const prctl = libc.func(
    'int prctl(int option, unsigned long a, unsigned long b, unsigned long c, unsigned long d)',
  )
  const seccomp = libc.func('syscall', 'long', ['long', 'uint32_t', 'uint32_t', ffi.pointer(program)])
  const exit = libc.func('void _exit(int status)')
  const bpf = { length: filter.length / 8, filter }
  const isSandboxed =
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) === 0 &&
    seccomp(syscalls.seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, bpf) === 0
  if (!isSandboxed) throw new Error('cannot install the seccomp filter')
  return () => exit(0) as never
}

/** Builds a BPF program that denies every syscall that is not on the allowlist. */
function buildFilter({ architecture, fcntl, allowed }: (typeof SYSCALL_TABLES)['x64']): Buffer {
  const instructions = [
    [LOAD, 0, 0, ARCH_OFFSET],
    [IF_EQUAL, 0, allowed.length + 4, architecture],
    [LOAD, 0, 0, SYSCALL_OFFSET],
    ...allowed.map((syscall, i) => [IF_EQUAL, allowed.length - i + 3, 0, syscall]),
    [IF_EQUAL, 0, 2, fcntl],
    [LOAD, 0, 0, ARG1_OFFSET],
    [IF_ABOVE, 0, 1, F_SETFL],
    [RETURN, 0, 0, DENY],
    [RETURN, 0, 0, ALLOW],
  ]
  const filter = Buffer.alloc(8 * instructions.length)
  for (const [i, [opcode = 0, jumpIfTrue = 0, jumpIfFalse = 0, operand = 0]] of instructions.entries()) {
    filter.writeUInt16LE(opcode, 8 * i)
    filter.writeUInt8(jumpIfTrue, 8 * i + 2)
    filter.writeUInt8(jumpIfFalse, 8 * i + 3)
    filter.writeUInt32LE(operand, 8 * i + 4)
  }
  return filter
}
