/**
 * Derives a package's library dependencies from its binaries. dpkg-shlibdeps cannot do this: it knows only
 * the build host's architecture, and reports the host's library versions for unversioned symbols.
 */
import { SetupError } from './setup-error.mjs'

const SHT_DYNAMIC = 6
const SHT_GNU_VERNEED = 0x6ffffffe
const DT_NEEDED = 1

const LIBRARY_PACKAGES: readonly (readonly [soname: RegExp, debianPackage: string])[] = [
  [/^(lib(c|m|dl|rt|pthread)|ld-linux-[\w-]+)\.so\.\d$/, 'libc6'],
  // Renamed in Debian 11.
  [/^libgcc_s\.so\.1$/, 'libgcc-s1 | libgcc1'],
  [/^libstdc\+\+\.so\.6$/, 'libstdc++6'],
]

/** The newest symbol versions of each GCC release, from the ABI chapter of the libstdc++ manual. */
const GCC_RELEASES = [
  { gcc: '5', GLIBCXX: '3.4.21', CXXABI: '1.3.9' },
  { gcc: '6', GLIBCXX: '3.4.22', CXXABI: '1.3.10' },
  { gcc: '8', GLIBCXX: '3.4.25', CXXABI: '1.3.11' },
  { gcc: '10', GLIBCXX: '3.4.28', CXXABI: '1.3.12' },
  { gcc: '12', GLIBCXX: '3.4.30', CXXABI: '1.3.13' },
] as const

/** What a binary needs from the dynamic linker. */
export interface LinkerNeeds {
  readonly libraries: readonly string[]
  /** Symbol versions such as `GLIBC_2.28`. */
  readonly versions: readonly string[]
}

/** Reads a 64-bit little-endian ELF file. Any other file needs nothing. */
export function readLinkerNeeds(file: Buffer): LinkerNeeds {
  const libraries: string[] = []
  const versions: string[] = []
  if (file.toString('latin1', 0, 6) !== '\x7fELF\x02\x01') return { libraries, versions }
  const u32 = (at: number) => file.readUInt32LE(at)
  const u64 = (at: number) => Number(file.readBigUInt64LE(at))
  const sections = Array.from({ length: file.readUInt16LE(0x3c) }, (_, index) => {
    const at = u64(0x28) + index * file.readUInt16LE(0x3a)
    return {
      type: u32(at + 4),
      start: u64(at + 24),
      size: u64(at + 32),
      link: u32(at + 40),
      count: u32(at + 44),
    }
  })
  for (const { type, start, size, link, count } of sections) {
    const readName = (offset: number) => {
      const at = sections[link]!.start + offset
      return file.toString('latin1', at, file.indexOf(0, at))
    }
    if (type === SHT_DYNAMIC) {
      for (let at = start; at < start + size; at += 16) {
        if (u64(at) === DT_NEEDED) libraries.push(readName(u64(at + 8)))
      }
    } else if (type === SHT_GNU_VERNEED) {
      // A linked list of libraries, each with a linked list of versions.
      for (let library = start, left = count; left > 0; left--, library += u32(library + 12)) {
        let version = library + u32(library + 8)
        for (let more = file.readUInt16LE(library + 2); more > 0; more--, version += u32(version + 12))
          versions.push(readName(u32(version + 8)))
      }
    }
  }
  return { libraries, versions }
}

/** Returns the entries for `Depends`. Throws if a library or a symbol version is unknown. */
export function listLibraryDependencies(binaries: readonly LinkerNeeds[]): string[] {
  const versions = binaries.flatMap((binary) => binary.versions)
  const findNewest = (prefix: string) =>
    versions
      .flatMap((version) => new RegExp(`^${prefix}_([\\d.]+)$`).exec(version)?.[1] ?? [])
      .sort(compareVersions)
      .at(-1) ?? '0'
  const release = GCC_RELEASES.find((one) =>
    (['GLIBCXX', 'CXXABI'] as const).every((prefix) => compareVersions(findNewest(prefix), one[prefix]) <= 0),
  )
  if (!release) throw unknown(`GLIBCXX_${findNewest('GLIBCXX')} with CXXABI_${findNewest('CXXABI')}`)
  const minimums: Record<string, string> = { libc6: findNewest('GLIBC'), 'libstdc++6': release.gcc }
  const entries = binaries
    .flatMap((binary) => binary.libraries)
    .map((library) => {
      const name = LIBRARY_PACKAGES.find(([soname]) => soname.test(library))?.[1]
      if (name === undefined) throw unknown(library)
      return name in minimums ? `${name} (>= ${minimums[name]})` : name
    })
  return [...new Set(entries)].sort()
}

const compareVersions = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true })

const unknown = (what: string): SetupError =>
  new SetupError(
    `A binary needs ${what}. Add its Debian package to scripts/deb-libraries.ts. Nothing was built.`,
  )
