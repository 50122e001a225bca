/** Binds a suppression without an end to the failures that it matches when it is made. */

import { errorMessage } from '../../../base/platform/log.ts'
import type { InstallPaths } from '../../../base/platform/paths.ts'
import { toCheckKeyword } from '../../../base/text/format/check-keyword.ts'
import { callRoute } from '../../../http/client/call-route.ts'
import { BASELINE_QUERY_TIMEOUT_MS } from '../../../protocol/checks/baseline-commands.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { runQueryRoute } from '../../../protocol/query/routes.ts'
import { MATCH_SUPPRESSION_QUERY } from '../../../protocol/query/specs.ts'
import {
  type Acceptance,
  acceptanceSetting,
  type BoundFinding,
} from '../../../settings/acceptances/schema.ts'
import { isUnbound, limitFindings, type Suppression } from '../../../settings/acceptances/suppression.ts'
import type { RecordWrite } from '../../../settings/configuration-edit.ts'

const MAX_REPLY_BYTES = 64 * 2 ** 20

export interface BindingDeps {
  readonly paths: Pick<InstallPaths, 'netqdSocket'>
}

/** Throws ApiError if netqd gives no result. */
async function fetchMatches({ paths }: BindingDeps, { selector }: Suppression): Promise<BoundFinding[]> {
  const request = { question: MATCH_SUPPRESSION_QUERY, args: { selector: JSON.stringify(selector) } }
  try {
    const reply = await callRoute<{ findings: BoundFinding[] }>(
      paths.netqdSocket,
      runQueryRoute,
      request,
      BASELINE_QUERY_TIMEOUT_MS,
      { maxBytes: MAX_REPLY_BYTES },
    )
    return reply.findings
  } catch (error) {
    const problem = errorMessage(error)
    throw new ApiError(apiErrors.create('suppression-unchecked', { problem }), { cause: error })
  }
}

/** For the command. Throws ApiError unless the suppression matches something, and all of that fits. */
export async function bindSuppression(deps: BindingDeps, suppression: Suppression): Promise<Suppression> {
  const findings = await fetchMatches(deps, suppression)
  const { check } = suppression.selector
  if (findings.length === 0) throw new ApiError(apiErrors.create('suppression-unmatched', { check }))
  if (limitFindings(findings).length < findings.length)
    throw new ApiError(apiErrors.create('suppression-too-wide', { failures: findings.length }))
  return { ...suppression, findings }
}

/**
 * For a file, which stays valid whatever fails at the moment. While this server's netqd is down, the monitor
 * binds its suppressions instead.
 */
export async function bindPlannedSuppressions(
  deps: BindingDeps,
  planned: readonly RecordWrite[],
): Promise<{ records: RecordWrite[]; notes: string[] }> {
  const records: RecordWrite[] = []
  const notes: string[] = []
  for (const write of planned) {
    const isAdded = write.hash === acceptanceSetting.key && write.text !== ''
    const record = isAdded ? (JSON.parse(write.text) as Acceptance) : undefined
    if (!record || !isUnbound(record)) {
      records.push(write)
      continue
    }
    const matches = await fetchMatches(deps, record).catch(() => undefined)
    const findings = matches && limitFindings(matches)
    records.push({ ...write, text: JSON.stringify({ ...record, findings }) })
    const subject = `Note: suppressions ${record.name}: it matches`
    if (matches?.length === 0)
      notes.push(
        `${subject} no failure of check ${toCheckKeyword(record.selector.check)}, and has no effect.`,
      )
    else if (matches && findings!.length < matches.length)
      notes.push(`${subject} ${matches.length} failures, and covers only the first ${findings!.length}.`)
  }
  return { records, notes }
}
