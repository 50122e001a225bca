import { z } from 'zod'

/** Times are in epoch milliseconds, by the master's clock. */
const reportedLossSchema = z.object({
  /** The store had all changes up to this time. */
  from: z.number(),
  /** When the gap arrived. It identifies the loss among those of its host. */
  reportedAt: z.number(),
  /** When a full sync restored the state. */
  repairedAt: z.number().optional(),
  /** The last restore before the report. */
  restoredAt: z.number().optional(),
  /** The store had no batch of this host, as after a decommission. */
  isNewHost: z.boolean().optional(),
  /** The agent's text, which must be sanitized before display. */
  reason: z.string(),
})

/** The batches that an agent could not deliver, as store/lua/lost-changes.lua records them. */
export type ReportedLoss = z.infer<typeof reportedLossSchema>

/** A period, [from, until) in epoch milliseconds, in which the history lacks changes of a host. */
export interface ChangeLoss {
  readonly hostname: string
  /** The title of the one table that was given up. Undefined if any table may lack changes. */
  readonly table?: string
  readonly from: number
  /** OPEN_LOSS_END until a full sync has restored the state. */
  readonly until: number
  /** Set if a wrong clock has dated the repair. `until` is then when the history noticed that. */
  readonly isEndEstimated?: true
  readonly reportedAt: number
  readonly reason: string
}

export const OPEN_LOSS_END = Number.MAX_SAFE_INTEGER

/** Parses the field `lost` of a host, oldest loss first. */
export function parseReportedLosses(text: string): ReportedLoss[] {
  return z.array(reportedLossSchema).safeParse(JSON.parse(text)).data ?? []
}
