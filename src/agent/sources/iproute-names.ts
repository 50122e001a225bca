import { join } from 'node:path'
import { listDirectory, readFileIfExists } from '../../platform/files.ts'

/** Later directories override earlier ones. */
const IPROUTE_CONFIG_DIRS = ['usr/lib/iproute2', 'usr/share/iproute2', 'etc/iproute2']

/** Names that are compiled into `ip`. */
const BUILTIN_PROTOCOLS = {
  ...{ redirect: 1, kernel: 2, boot: 3, static: 4, ra: 9, zebra: 11, bird: 12, dhcp: 16 },
  ...{ bgp: 186, isis: 187, ospf: 188, rip: 189, eigrp: 192 },
}
const BUILTIN_TABLES = { default: 253, main: 254, local: 255 }

/** Reads the names of routing protocols and tables, as `ip` prints them on this machine. */
export function readIprouteNames(root = '/'): Record<'protocols' | 'tables', ReadonlyMap<number, string>> {
  const read = (builtin: Readonly<Record<string, number>>, file: string) =>
    new Map([
      ...Object.entries(builtin).map(([name, id]) => [id, name] as const),
      ...readNameFiles(root, file),
    ])
  return { protocols: read(BUILTIN_PROTOCOLS, 'rt_protos'), tables: read(BUILTIN_TABLES, 'rt_tables') }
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
