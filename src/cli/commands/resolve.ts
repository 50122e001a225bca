import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { toPrintable } from '../../text/format/table.ts'
import { annotateAddresses } from '../../text/net/annotate.ts'
import type { CommandContext } from '../core/command.ts'
import { writeToStream } from '../core/io.ts'
import { fetchQueryJson } from '../core/request.ts'

/** Addresses in one question: netqd takes one of 64 KB. */
const ADDRESSES_PER_QUERY = 1000
/** Who has an address is asked again after this, in milliseconds: the text may be a log that goes on. */
const CACHE_TTL_MS = 60_000

interface AddressOwner {
  readonly address: string
  readonly hostname: string
  readonly interface: string
}

/**
 * `... | netq resolve`: what comes in goes out, with the names that the network has for its addresses. Bytes
 * that are no address stay as they are, whatever they mean; and all do where no server answers.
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
  return annotator.status
}

class AddressAnnotator {
  /** How the questions ended. */
  status: number = EXIT.success
  private readonly args: QueryArguments
  private readonly context: CommandContext
  /** By address; '' where nobody has it. */
  private readonly cache = new Map<string, string>()
  private readonly printedWarnings = new Set<string>()
  private cacheClearedAt = performance.now()

  constructor(args: QueryArguments, context: CommandContext) {
    this.args = args
    this.context = context
  }

  /** @param text a letter a byte, as the result has them */
  async annotate(text: string): Promise<Buffer> {
    if (performance.now() - this.cacheClearedAt > CACHE_TTL_MS) {
      this.cache.clear()
      this.cacheClearedAt = performance.now()
    }
    const uncached = new Set<string>()
    annotateAddresses(text, (address) => void (this.cache.has(address) || uncached.add(address)))
    const addresses = [...uncached]
    for (let i = 0; i < addresses.length && this.status === EXIT.success; i += ADDRESSES_PER_QUERY)
      await this.fetchOwners(addresses.slice(i, i + ADDRESSES_PER_QUERY))
    return Buffer.from(
      annotateAddresses(text, (address) => this.cache.get(address) || undefined),
      'latin1',
    )
  }

  private async fetchOwners(addresses: readonly string[]): Promise<void> {
    const { io } = this.context
    // What is to be known of all answers is said once, though its ages go on.
    const err = async (text: string) => {
      const withoutAges = text.replace(/\b\d+[dhms]\b:?/g, '')
      if (this.printedWarnings.has(withoutAges)) return
      this.printedWarnings.add(withoutAges)
      await io.err(text)
    }
    const args = { ...this.args, addresses: addresses.join(',') }
    const response = await fetchQueryJson<{ owners: readonly AddressOwner[] }>('resolve', args, {
      ...this.context,
      io: { ...io, err },
    })
    if (typeof response === 'number') {
      this.status = response
      return
    }
    const byAddress = Map.groupBy(response.owners, ({ address }) => address)
    for (const address of addresses) this.cache.set(address, formatOwners(byAddress.get(address) ?? []))
  }
}

/** `leaf01:vlan10`, or `leaf01:vlan10 and 3 more`, in bytes as the text has them. */
function formatOwners([first, ...others]: readonly AddressOwner[]): string {
  if (!first) return ''
  const name = toPrintable(`${first.hostname}:${first.interface}`)
  return Buffer.from(others.length > 0 ? `${name} and ${others.length} more` : name).toString('latin1')
}
