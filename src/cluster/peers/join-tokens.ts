import { hash, randomBytes } from 'node:crypto'
import { z } from 'zod'
import { readIfRegularFile, replaceFile } from '../../base/platform/files.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'

const recordSchema = z.object({
  /** The SHA-256 of the token. */
  digest: z.string(),
  order: z.array(z.string()),
  created: z.number(),
  until: z.number(),
})
const fileSchema = z.record(z.string(), recordSchema)

/** The right of the server at `address` to join with the list `order`. Times are in epoch milliseconds. */
export type JoinRight = z.infer<typeof recordSchema> & { readonly address: string }

/** Lets a clock be corrected, but not set back far enough to prolong a token. */
const CLOCK_SLACK_MS = 60_000

/**
 * The unused tokens of the join lines that this server has issued, one per address. They are not in the
 * store, so no backup, replica or API token can reach them, and only this process can spend one.
 */
export class JoinTokenFile {
  private readonly path: string

  constructor(path: string) {
    this.path = path
  }

  /** Returns a new token, which replaces an earlier one for the address. */
  issue(address: string, order: readonly string[], until: number): string {
    const token = `join_${randomBytes(32).toString('base64url')}`
    const record = { digest: hash('sha256', token), order: [...order], created: Date.now(), until }
    this.write({ ...this.read(), [address]: record })
    return token
  }

  /** Returns undefined if the token is unknown, spent or expired. */
  find(token: string): JoinRight | undefined {
    const digest = hash('sha256', token)
    const found = Object.entries(this.read()).find(([, record]) => record.digest === digest)
    return found && { address: found[0], ...found[1] }
  }

  spend({ address }: JoinRight): void {
    const { [address]: _, ...others } = this.read()
    this.write(others)
  }

  /** Returns a spent token that achieved nothing, unless a newer one has replaced it. */
  refund({ address, ...record }: JoinRight): void {
    this.write({ [address]: record, ...this.read() })
  }

  private read(): z.infer<typeof fileSchema> {
    const records = fileSchema.safeParse(parseJsonObject(readIfRegularFile(this.path))).data ?? {}
    const now = Date.now()
    return Object.fromEntries(
      Object.entries(records).filter(
        ([, { created, until }]) => now > created - CLOCK_SLACK_MS && now < until,
      ),
    )
  }

  private write(records: z.infer<typeof fileSchema>): void {
    replaceFile(this.path, `${JSON.stringify(records)}\n`, 0o600)
  }
}
