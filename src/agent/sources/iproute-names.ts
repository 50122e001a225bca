import { join } from 'node:path'
import { listDirectory, readFileIfExists } from '../../platform/files.ts'

/** Later directories override earlier ones. */
const IPROUTE_CONFIG_DIRS = ['usr/lib/iproute2', 'usr/share/iproute2', 'etc/iproute2']

/** Names that are compiled into `ip`. */
const BUILTIN_PROTOCOLS: readonly (readonly [number, string])[] = [
  [1, 'redirect'],
  [2, 'kernel'],
  [3, 'boot'],
  [4, 'static'],
  [9, 'ra'],
  [11, 'zebra'],
  [12, 'bird'],
  [16, 'dhcp'],
  [186, 'bgp'],
  [187, 'isis'],
  [188, 'ospf'],
  [189, 'rip'],
  [192, 'eigrp'],
]
const BUILTIN_TABLES: readonly (readonly [number, string])[] = [
  [253, 'default'],
  [254, 'main'],
  [255, 'local'],
]

/** Reads the names of routing protocols and tables, as `ip` prints them on this machine. */
export function readIprouteNames(root = '/'): Record<'protocols' | 'tables', ReadonlyMap<number, string>> {
  return {
    protocols: new Map([...BUILTIN_PROTOCOLS, ...readNameFiles(root, 'rt_protos')]),
    tables: new Map([...BUILTIN_TABLES, ...readNameFiles(root, 'rt_tables')]),
  }
}

function readNameFiles(root: string, name: string): [number, string][] {
  const files = IPROUTE_CONFIG_DIRS.flatMap((directory) => {
    const dropInDir = join(root, directory, `${name}.d`)
    const dropIns = listDirectory(dropInDir).filter((file) => file.endsWith('.conf'))
    return [join(root, directory, name), ...dropIns.sort().map((file) => join(dropInDir, file))]
  })
  return files.flatMap((file) =>
    (readFileIfExists(file) ?? '').split('\n').flatMap((line): [number, string][] => {
      const [number, text] = line.trim().split(/\s+/)
      return text === undefined || !/^(\d+|0x[\da-f]+)$/i.test(number!) ? [] : [[Number(number), text]]
    }),
  )
}
