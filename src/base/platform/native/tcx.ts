import { loadKoffi, loadLibc } from './ffi.ts'

const BPF_SYSCALLS: Readonly<Record<string, number>> = { x64: 321, arm64: 280 }
/** From linux/bpf.h. */
const BPF_PROG_QUERY = 16
const ATTACH_TYPES = { ingress: 46, egress: 47 }
/** The 32-bit words of the query in `union bpf_attr`, up to the revision, which the kernel writes. */
const QUERY_WORDS = 16
const COUNT_WORD = 6
/** EPERM, EACCES, and the ENOSYS with which some seccomp profiles refuse. */
const DENIED_ERRNOS: readonly number[] = [1, 13, 38]

/** Prints `<interface> <direction>` for each tcx hook that has a program, or `denied`. */
type TcxLister = () => string

interface InterfaceName {
  readonly index: number
  readonly name: string
}

let lister: Promise<TcxLister> | undefined

/** Netlink does not show tcx programs. The query needs CAP_NET_ADMIN, and a sandbox that allows bpf(2). */
export function loadTcxLister(): Promise<TcxLister> {
  lister ??= createLister()
  return lister
}

async function createLister(): Promise<TcxLister> {
  const [ffi, libc] = await Promise.all([loadKoffi(), loadLibc()])
  const syscall = libc.func('syscall', 'long', ['long', 'int', 'void *', 'uint32_t'])
  const entry = ffi.struct({ index: 'uint32_t', name: 'const char *' })
  const openList = libc.func('void *if_nameindex()')
  const freeList = libc.func('void if_freenameindex(void *list)')
  const listInterfaces = (): InterfaceName[] => {
    const list = openList()
    if (!list) throw new Error(`cannot list the interfaces (errno ${ffi.errno()})`)
    const decode = (i: number): InterfaceName => ffi.decode(list, i * ffi.sizeof(entry), entry)
    const names: InterfaceName[] = []
    for (let next = decode(0); next.index !== 0; next = decode(names.length)) names.push(next)
    freeList(list)
    return names
  }
  return () => {
    let text = ''
    for (const { index, name } of listInterfaces()) {
      for (const [direction, type] of Object.entries(ATTACH_TYPES)) {
        const query = new Uint32Array(QUERY_WORDS)
        query.set([index, type])
        // Other errors mean that the kernel is older than 6.6, or that the interface has gone.
        if (syscall(BPF_SYSCALLS[process.arch], BPF_PROG_QUERY, query, query.byteLength) < 0) {
          if (DENIED_ERRNOS.includes(ffi.errno())) return 'denied\n'
        } else if (query[COUNT_WORD]! > 0) text += `${name} ${direction}\n`
      }
    }
    return text
  }
}
