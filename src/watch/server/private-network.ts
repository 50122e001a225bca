import { execFileSync } from 'node:child_process'
import { openSync, readdirSync } from 'node:fs'
import { Socket } from 'node:net'
import { getSystemErrorMessage } from 'node:util'
import { loadSocketCalls } from '../../base/platform/native/ffi.ts'

/** From the Linux headers; identical on x86-64 and arm64. */
const CLONE_NEWNET = 0x40000000
const AF_INET = 2
const SOCK_STREAM = 1
const OWN_NAMESPACE = '/proc/thread-self/ns/net'

export interface PrivateNetwork {
  /** One of Node's own threads, which stays in the host's network. In /proc, it serves as a pid. */
  readonly hostThreadId: number
  /** Starts a TCP connection from the host's network to an IPv4 address. */
  connectFromHost(host: string, port: number): Socket
  addAddress(address: string): void
}

/**
 * Moves the main thread into a new network namespace, which has only a loopback. Its later sockets and
 * children are there, and its earlier sockets stay with the host. The namespace ends with its last process.
 */
export async function enterPrivateNetwork(): Promise<PrivateNetwork> {
  const { ffi, libc, open } = await loadSocketCalls()
  const unshare = libc.func('int unshare(int flags)')
  const setns = libc.func('int setns(int fd, int type)')
  const check = (result: number, action: string): number => {
    if (result >= 0) return result
    throw new Error(`cannot ${action}: ${getSystemErrorMessage(-ffi.errno())}`)
  }
  const hostThreadId = Number(readdirSync('/proc/self/task').find((id) => Number(id) !== process.pid))
  const hostFd = openSync(OWN_NAMESPACE, 'r')
  check(unshare(CLONE_NEWNET), 'create a network namespace, which takes root outside a container')
  const privateFd = openSync(OWN_NAMESPACE, 'r')
  runIp('link', 'set', 'lo', 'up')
  return {
    hostThreadId,
    connectFromHost(host, port) {
      check(setns(hostFd, CLONE_NEWNET), "enter the host's network")
      try {
        const fd = check(open(AF_INET, SOCK_STREAM), 'open a socket')
        // `manualStart` (missing from the type definitions) prevents reads before the socket is connected.
        return new Socket({ fd, manualStart: true } as { fd: number }).connect({ host, port })
      } finally {
        check(setns(privateFd, CLONE_NEWNET), "leave the host's network")
      }
    },
    addAddress: (address) => runIp('address', 'replace', `${address}/32`, 'dev', 'lo'),
  }
}

function runIp(...args: string[]): void {
  execFileSync('ip', args, { stdio: 'pipe' })
}
