import type { FastifyInstance } from 'fastify'
import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { reportTokenUseRoute } from '../../protocol/access/service-routes.ts'
import type { TokenUse } from '../../protocol/access/token-use.ts'
import { TokenUseAggregator } from '../../protocol/access/token-use-aggregator.ts'
import { apiTokenSetting } from '../../settings/api-tokens/schema.ts'
import type { SettingEdit } from '../../settings/setting-writes.ts'

/** A client that polls all day adds 24 entries to the audit log. */
const AUDIT_INTERVAL_MS = 3_600_000
const RETRY_INTERVAL_MS = 10_000

type LastUseEdit = SettingEdit<'tokenUse'>

/** Takes netqd's reports of token use, audits them, and stores each token's last use on the master. */
export class TokenUseTracker {
  /** Fires when `poll` has work. */
  readonly added = new ChangeSignal()
  private readonly write: (edit: LastUseEdit) => Promise<unknown>
  /** By token name. Kept while there is no master. */
  private readonly unsaved = new Map<string, LastUseEdit['uses'][number]>()
  private readonly unaudited: TokenUseAggregator

  constructor(audit: Pick<AuditRecorder, 'record'>, write: (edit: LastUseEdit) => Promise<unknown>) {
    this.write = write
    this.unaudited = new TokenUseAggregator(AUDIT_INTERVAL_MS, (uses) => {
      for (const { token, address, refusal, count } of uses)
        audit.record({
          user: token?.name ?? '(unknown token)',
          source: 'api',
          address,
          action: 'token use',
          result: refusal ? 'denied' : 'succeeded',
          code: refusal,
          count,
        })
    })
  }

  registerRoute(api: FastifyInstance): void {
    serveRoute(api, reportTokenUseRoute, async ({ input }) => {
      for (const use of input.uses) this.add(use)
      return {}
    })
  }

  add(use: TokenUse): void {
    this.unaudited.record(use)
    this.added.notify()
    const { token, refusal, address, at } = use
    if (!token || !address || refusal || at < (this.unsaved.get(token.name)?.at ?? 0)) return
    if (this.unsaved.has(token.name) || this.unsaved.size < apiTokenSetting.maxRecords)
      this.unsaved.set(token.name, { ...token, address, at })
  }

  /** Audits the requests that are still being summed, at shutdown. */
  flush(): Promise<void> {
    return this.unaudited.flush()
  }

  /** Returns the pause in ms. */
  async poll(): Promise<number> {
    const delayMs = await this.unaudited.poll()
    const uses = [...this.unsaved.values()]
    if (uses.length === 0) return delayMs
    try {
      await this.write({ uses })
    } catch {
      // The control loop reports a missing master.
      return RETRY_INTERVAL_MS
    }
    for (const use of uses) if (this.unsaved.get(use.name) === use) this.unsaved.delete(use.name)
    return delayMs
  }
}
