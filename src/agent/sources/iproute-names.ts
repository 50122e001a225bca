import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { listDirectory, readFileIfExists } from '../../base/platform/files.ts'
import { type NamespaceEntry, stayInNamespaces } from '../../base/platform/native/ffi.ts'
import {
  BUILTIN_ROUTE_TABLES,
  IPROUTE_CONFIG_DIRS,
  parseIprouteNames,
} from '../../collect/linux/l3/route-tables.ts'

/** Names that are compiled into `ip`. */
const BUILTIN_PROTOCOLS = {
  redirect: 1,
  kernel: 2,
  boot: 3,
  static: 4,
  ra: 9,
  zebra: 11,
  bird: 12,
  dhcp: 16,
  bgp: 186,
  isis: 187,
  ospf: 188,
  rip: 189,
  eigrp: 192,
}

/** Limits how often a flood of events makes the agent read the files. */
const MAX_NAME_AGE_MS = 1000

type IprouteNames = Record<'protocols' | 'tables', ReadonlyMap<number, string>>

/**
 * The names of routing protocols and tables, as `ip` prints them on this machine. They change while the agent
 * runs: ifupdown2 names the table of each VRF that it creates.
 */
export class IprouteNameCache {
  names: IprouteNames
  private readonly readNames: () => IprouteNames
  private readAt = performance.now()

  constructor(root = '/', enter: NamespaceEntry = stayInNamespaces) {
    this.readNames = () => enter(() => readIprouteNames(root))
    this.names = this.readNames()
  }

  /** Reads the files again if that is due. Returns true if a name has changed. */
  refresh(now = performance.now()): boolean {
    if (now - this.readAt < MAX_NAME_AGE_MS) return false
    const previous = this.names
    this.names = this.readNames()
    this.readAt = now
    return !isDeepStrictEqual(previous, this.names)
  }
}

function readIprouteNames(root: string): IprouteNames {
  const read = (builtin: Readonly<Record<string, number>>, file: string) =>
    new Map([
      ...Object.entries(builtin).map(([name, id]) => [id, name] as const),
      ...readNameFiles(root, file),
    ])
  return { protocols: read(BUILTIN_PROTOCOLS, 'rt_protos'), tables: read(BUILTIN_ROUTE_TABLES, 'rt_tables') }
}

function readNameFiles(root: string, name: string): [number, string][] {
  const files = IPROUTE_CONFIG_DIRS.flatMap((directory) => {
    const dropInDir = join(root, directory, `${name}.d`)
    const dropIns = listDirectory(dropInDir).filter((file) => file.endsWith('.conf'))
    return [join(root, directory, name), ...dropIns.sort().map((file) => join(dropInDir, file))]
  })
  return files.flatMap((file) => parseIprouteNames(readFileIfExists(file) ?? ''))
}
