import type { Dirent } from 'node:fs'
import type { Socket } from 'node:net'
import type { NodeAccess } from '../../agent/sources/node-access.ts'
import { attempt } from '../../base/attempt.ts'
import {
  BUILTIN_ROUTE_TABLES,
  IPROUTE_CONFIG_DIRS,
  parseIprouteNames,
} from '../../collect/linux/l3/route-tables.ts'
import type { NetworkNamespace } from './network-namespace.ts'
import type { NodeFiles } from './node-files.ts'
import { NodeView } from './node-view.ts'
import type { SystemCalls } from './system-calls.ts'

/** Limits how often a burst of polls reads the node's files. */
const MAX_NAME_AGE_MS = 1000
const MAX_NAME_FILES = 16
const MAX_NAMES = 1000
const NAME_PATTERN = /^[\w.-]{1,64}$/

/** Lets the agent's sources read a node from outside. */
export class OutsideAccess implements NodeAccess {
  /** All nodes share this process's memory. */
  readonly maxResponseBytes = 16 << 20
  /** Most nodes need few of the scripts. */
  readonly skipsIdleSources = true
  private readonly files: NodeFiles | undefined
  private readonly view: NodeView
  /** The contents of the view's /etc/iproute2. */
  private readonly nameFiles = new Map([
    ['rt_tables', ''],
    ['rt_protos', ''],
  ])
  private namesCopiedAt = Number.NEGATIVE_INFINITY
  private isClosed = false

  /** @param files undefined for a bridge, which has none */
  constructor(system: SystemCalls, namespace: NetworkNamespace, files: NodeFiles | undefined) {
    this.files = files
    this.view = new NodeView(system, namespace.fd)
  }

  readonly enter = <T>(call: () => T): T => {
    this.requireOpen()
    this.copyIprouteNames()
    return this.view.enter(call)
  }

  async listDirectory(path: string): Promise<Dirent[]> {
    this.requireOpen()
    return this.files?.listDirectory(path) ?? []
  }

  /** A socket's path comes from `listDirectory`, so there are files. */
  connect(path: string, signal?: AbortSignal): Socket {
    return this.files!.connect(path, signal)
  }

  hasFile(path: string): boolean {
    return this.files?.readFile(path) !== undefined
  }

  /** True if the node has given a name to a routing table. */
  hasTableNames(): boolean {
    this.requireOpen()
    this.copyIprouteNames()
    return this.nameFiles.get('rt_tables') !== ''
  }

  close(): void {
    this.isClosed = true
    this.view.close()
  }

  /** The numbers of closed descriptors are reused, perhaps for another node. */
  private requireOpen(): void {
    if (this.isClosed) throw new Error('the node has stopped')
  }

  /** `ip` runs as root on this machine, so it gets only the names and numbers, never the node's files. */
  private copyIprouteNames(): void {
    const { files } = this
    if (!files || performance.now() - this.namesCopiedAt < MAX_NAME_AGE_MS) return
    this.namesCopiedAt = performance.now()
    for (const [name, previous] of this.nameFiles) {
      const text = readNames(files, name)
      if (text === previous) continue
      this.view.writeIprouteFile(name, text)
      this.nameFiles.set(name, text)
    }
  }
}

function readNames(files: NodeFiles, file: string): string {
  const paths = IPROUTE_CONFIG_DIRS.flatMap((directory) => {
    const path = `/${directory}/${file}`
    const dropIns = attempt(() => files.listDirectory(`${path}.d`), []).map(({ name }) => `${path}.d/${name}`)
    return [path, ...dropIns.filter((dropIn) => dropIn.endsWith('.conf')).sort()]
  })
  return paths
    .slice(0, MAX_NAME_FILES)
    .flatMap((path) => parseIprouteNames(files.readFile(path) ?? ''))
    .filter(([id, name]) => id > 0 && id < 2 ** 32 && NAME_PATTERN.test(name))
    .filter(([, name]) => !Object.hasOwn(BUILTIN_ROUTE_TABLES, name))
    .slice(0, MAX_NAMES)
    .map(([id, name]) => `${id} ${name}\n`)
    .join('')
}
