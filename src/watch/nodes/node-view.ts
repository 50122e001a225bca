import { closeSync, existsSync, fstatSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { succeeds } from '../../base/attempt.ts'
import { runInNamespaces } from './namespace-entry.ts'
import { CLONE_NEWNS, O_PATH, type SystemCalls } from './system-calls.ts'

/** From linux/mount.h. */
const MS_RDONLY = 0x1
const MS_BIND = 0x1000
const MS_REC = 0x4000
const MS_SLAVE = 0x80000

/** The configuration, sockets and state of this machine. */
const HIDDEN_DIRECTORIES = ['/etc', '/run', '/var']
/** What this machine's programs need to start, and to print numbers as names. */
const KEPT_FILES = ['ld.so.cache', 'alternatives', 'protocols', 'services', 'ethertypes'].map(
  (name) => `/etc/${name}`,
)

/**
 * What a collector sees of a node: its network namespace and that namespace's /sys, the programs of this
 * machine, and nothing in /etc, /run and /var. It is a mount namespace that only a descriptor keeps alive.
 */
export class NodeView {
  private readonly system: SystemCalls
  private readonly net: number
  private readonly mount: number
  private readonly etc: number

  /** @param net a descriptor of the node's network namespace, which the caller owns */
  constructor(system: SystemCalls, net: number) {
    this.system = system
    this.net = net
    const { mount, etc } = runInNamespaces(system, { net }, () => createMounts(system))
    this.mount = mount
    this.etc = etc
  }

  enter<T>(call: () => T): T {
    return runInNamespaces(this.system, { net: this.net, mount: this.mount }, call)
  }

  /** Writes a file of the view's /etc/iproute2. */
  writeIprouteFile(name: string, text: string): void {
    writeFileSync(`/proc/self/fd/${this.etc}/iproute2/${name}`, text)
  }

  close(): void {
    closeSync(this.etc)
    closeSync(this.mount)
  }
}

/** Unless /run is a shared mount, these copies would keep the links of a removed container up. */
function releaseNamespaceMounts(system: SystemCalls): void {
  const mounts = readFileSync('/proc/thread-self/mounts', 'utf8')
  for (const [, path, type] of mounts.split('\n').map((line) => line.split(' ')))
    if (type === 'nsfs') succeeds(() => system.unmount(path!))
}

function createMounts(system: SystemCalls): { mount: number; etc: number } {
  system.unshare(CLONE_NEWNS)
  // The mounts below must not propagate to this machine.
  system.mount('none', '/', '', MS_REC | MS_SLAVE)
  releaseNamespaceMounts(system)
  // The kernel refuses to mount a sysfs directly on itself, as it would for a bridge of this machine.
  system.mount('tmpfs', '/sys', 'tmpfs', 0, 'size=4k')
  system.mount('sysfs', '/sys', 'sysfs', MS_RDONLY)
  const kept = KEPT_FILES.filter(existsSync).map((path) => ({ path, fd: openSync(path, O_PATH) }))
  try {
    for (const path of HIDDEN_DIRECTORIES.filter(existsSync))
      system.mount('tmpfs', path, 'tmpfs', 0, 'size=4m')
    for (const { path, fd } of kept) {
      if (fstatSync(fd).isDirectory()) mkdirSync(path)
      else writeFileSync(path, '')
      system.mount(`/proc/self/fd/${fd}`, path, '', MS_BIND)
    }
  } finally {
    for (const { fd } of kept) closeSync(fd)
  }
  mkdirSync('/etc/iproute2')
  return { mount: openSync('/proc/thread-self/ns/mnt', 'r'), etc: openSync('/etc', O_PATH) }
}
