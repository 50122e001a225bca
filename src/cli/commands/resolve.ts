import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { toPrintable } from '../../text/format/table.ts'
import { annotateAddresses } from '../../text/net/annotate.ts'
import type { Context } from '../core/command.ts'
import { written } from '../core/io.ts'
import { askJson } from '../core/request-json.ts'

/** Addresses in one question: netqd takes one of 64 KB. */
const AT_ONCE = 1000
/** Who has an address is asked again after this, in milliseconds: the text may be a log that goes on. */
const KNOWN_MS = 60_000

interface Owner {
  readonly address: string
  readonly hostname: string
  readonly interface: string
}

/**
 * `... | netq resolve`: what comes in goes out, with the names that the network has for its addresses. Bytes
 * that are no address stay as they are, whatever they mean; and all do where no server answers.
 */
export async function resolve(args: QueryArguments, context: Context): Promise<number> {
  if (process.stdin.isTTY)
    throw new Error('this takes a text and names the addresses in it. For example: ip route | netq resolve')
  const names = new Names(args, context)
  let rest = ''
  for await (const part of process.stdin) {
    const text = rest + Buffer.from(part).toString('latin1')
    const end = text.lastIndexOf('\n') + 1
    rest = text.slice(end)
    if (end > 0) await written(process.stdout, await names.into(text.slice(0, end)))
  }
  await written(process.stdout, await names.into(rest))
  return names.status
}

class Names {
  /** How the questions ended. */
  status: number = EXIT.success
  private readonly args: QueryArguments
  private readonly context: Context
  /** By address; '' where nobody has it. */
  private readonly known = new Map<string, string>()
  private readonly said = new Set<string>()
  private since = performance.now()

  constructor(args: QueryArguments, context: Context) {
    this.args = args
    this.context = context
  }

  /** @param text a letter a byte, as the result has them */
  async into(text: string): Promise<Buffer> {
    if (performance.now() - this.since > KNOWN_MS) {
      this.known.clear()
      this.since = performance.now()
    }
    const asked = new Set<string>()
    annotateAddresses(text, (address) => void (this.known.has(address) || asked.add(address)))
    const addresses = [...asked]
    for (let i = 0; i < addresses.length && this.status === EXIT.success; i += AT_ONCE)
      await this.learn(addresses.slice(i, i + AT_ONCE))
    return Buffer.from(
      annotateAddresses(text, (address) => this.known.get(address) || undefined),
      'latin1',
    )
  }

  private async learn(addresses: readonly string[]): Promise<void> {
    const { io } = this.context
    // What is to be known of all answers is said once, though its ages go on.
    const err = async (text: string) => {
      const timeless = text.replace(/\b\d+[dhms]\b:?/g, '')
      if (this.said.has(timeless)) return
      this.said.add(timeless)
      await io.err(text)
    }
    const args = { ...this.args, addresses: addresses.join(',') }
    const answer = await askJson<{ owners: readonly Owner[] }>('resolve', args, {
      ...this.context,
      io: { ...io, err },
    })
    if (typeof answer === 'number') {
      this.status = answer
      return
    }
    const byAddress = Map.groupBy(answer.owners, ({ address }) => address)
    for (const address of addresses) this.known.set(address, ownerText(byAddress.get(address) ?? []))
  }
}

/** `leaf01:vlan10`, or `leaf01:vlan10 and 3 more`, in bytes as the text has them. */
function ownerText([first, ...more]: readonly Owner[]): string {
  if (!first) return ''
  const name = toPrintable(`${first.hostname}:${first.interface}`)
  return Buffer.from(more.length > 0 ? `${name} and ${more.length} more` : name).toString('latin1')
}
