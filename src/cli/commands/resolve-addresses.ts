import { isIP } from 'node:net'
import { toPrintable } from '../../base/text/format/table.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from '../core/command.ts'
import { writeToStream } from '../core/io.ts'
import { fetchQueryJson } from '../core/remote-command.ts'

/** Keeps a request below netqd's body limit of 64 KB. */
const ADDRESSES_PER_QUERY = 1000
/** Owners are looked up again after this long, because the input may be a live log. */
const CACHE_TTL_MS = 60_000

interface AddressOwner {
  readonly address: string
  readonly hostname: string
  readonly interface: string
  readonly service?: string
  readonly role?: string
  readonly site?: string
}

const MAC_PATTERN = /^[\da-f]{2}(:[\da-f]{2}){5}$/i

const IPV6_OR_MAC_PATTERN = /(?:[\da-f]{1,4}:|:)(?:[\da-f]{0,4}:)*(?:[\da-f]{1,4}(?:\.\d{1,3}){0,3}|(?<=::))/
const IPV4_PATTERN = /\d{1,3}(?:\.\d{1,3}){3}/
/** A zone and a prefix length are part of the preceding address. */
const SUFFIX_PATTERN = /(?:%[\w.-]*\w)?(?:\/\d{1,3})?/
/** Matches text that looks like an address and is not part of a name or a longer number. */
const CANDIDATE_PATTERN = new RegExp(
  `(?<![\\w.-])(${IPV6_OR_MAC_PATTERN.source}|${IPV4_PATTERN.source})${SUFFIX_PATTERN.source}(?!\\w|\\.\\w)`,
  'gi',
)

/**
 * `... | netq resolve`: copies standard input to standard output, annotating each address with its owner. All
 * other bytes pass through unchanged, as does the entire input if no server responds.
 */
export async function runResolveFilter(args: QueryArguments, context: CommandContext): Promise<number> {
  if (process.stdin.isTTY)
    throw new Error('resolve annotates the addresses in piped input. For example: ip route | netq resolve')
  const annotator = new AddressAnnotator(args, context)
  let partialLine = ''
  for await (const chunk of process.stdin) {
    const text = partialLine + Buffer.from(chunk).toString('latin1')
    const end = text.lastIndexOf('\n') + 1
    partialLine = text.slice(end)
    if (end > 0) await writeToStream(process.stdout, await annotator.annotate(text.slice(0, end)))
  }
  await writeToStream(process.stdout, await annotator.annotate(partialLine))
  return annotator.status || (annotator.isPartial ? EXIT_STATUS.indeterminate : EXIT_STATUS.success)
}

class AddressAnnotator {
  /** Exit status of the lookups. No further lookups are made after a failure. */
  status: number = EXIT_STATUS.success
  /** True if a site gave no answer. The owners at the other sites are still shown. */
  isPartial = false
  private readonly args: QueryArguments
  private readonly context: CommandContext
  /** Maps an address to its owner, or to '' if it has none. */
  private readonly cache = new Map<string, string>()
  private readonly printedWarnings = new Set<string>()
  private cacheClearedAt = performance.now()

  constructor(args: QueryArguments, context: CommandContext) {
    this.args = args
    this.context = context
  }

  /** @param text input decoded as Latin-1, so that each character is one byte */
  async annotate(text: string): Promise<Buffer> {
    if (performance.now() - this.cacheClearedAt > CACHE_TTL_MS) {
      this.cache.clear()
      this.cacheClearedAt = performance.now()
    }
    const uncached = new Set<string>()
    annotateAddresses(text, (address) => void (this.cache.has(address) || uncached.add(address)))
    const addresses = [...uncached]
    for (let i = 0; i < addresses.length && this.status === EXIT_STATUS.success; i += ADDRESSES_PER_QUERY)
      await this.fetchOwners(addresses.slice(i, i + ADDRESSES_PER_QUERY))
    return Buffer.from(
      annotateAddresses(text, (address) => this.cache.get(address) || undefined),
      'latin1',
    )
  }

  private async fetchOwners(addresses: readonly string[]): Promise<void> {
    const { io } = this.context
    // Print each warning only once, ignoring the durations in it, which change between responses.
    const err = async (text: string) => {
      const withoutAges = text.replace(/\b\d+[dhms]\b:?/g, '')
      if (this.printedWarnings.has(withoutAges)) return
      this.printedWarnings.add(withoutAges)
      await io.err(text)
    }
    const args = { ...this.args, addresses: addresses.join(',') }
    const response = await fetchQueryJson<{ owners: readonly AddressOwner[] }>(
      'resolve',
      args,
      {
        ...this.context,
        io: { ...io, err },
      },
      () => {
        this.isPartial = true
      },
    )
    if (typeof response === 'number') {
      this.status = response
      return
    }
    const byAddress = Map.groupBy(response.owners, ({ address }) => address)
    for (const address of addresses) this.cache.set(address, formatOwners(byAddress.get(address) ?? []))
  }
}

/** Returns `leaf01:vlan10` or `leaf01:vlan10 and 3 more`, as UTF-8 bytes in a Latin-1 string. */
function formatOwners([first, ...others]: readonly AddressOwner[]): string {
  if (!first) return ''
  const owner = first.service ?? `${first.hostname}:${first.interface}`
  const lead = first.role === 'endpoint' ? 'endpoint of ' : ''
  const name = toPrintable(`${lead}${first.site === undefined ? '' : `${first.site}/`}${owner}`)
  return Buffer.from(others.length > 0 ? `${name} and ${others.length} more` : name).toString('latin1')
}

/**
 * Appends `(name)` to each IP or MAC address that has a name, and leaves all other text unchanged.
 * @param lookUpName receives the address as written, without zone or prefix length
 */
function annotateAddresses(text: string, lookUpName: (address: string) => string | undefined): string {
  return text.replace(CANDIDATE_PATTERN, (match: string, address: string) => {
    const name = isIP(address) !== 0 || MAC_PATTERN.test(address) ? lookUpName(address) : undefined
    return name === undefined ? match : `${match} (${name})`
  })
}
