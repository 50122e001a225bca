/** A change's patterns are an acceptance while it lasts. Its removals become another, which outlives it. */

import { isDeepStrictEqual } from 'node:util'
import { callRoute } from '../../http/client/call-route.ts'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import { parseFindingPattern } from '../../protocol/change-gate/patterns.ts'
import {
  type AddressRequest,
  addressReplySchema,
  type ChangeRemoval,
  type DeclaredAddress,
} from '../../protocol/change-gate/requests.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { DECLARED_ADDRESSES_QUERY } from '../../protocol/query/specs.ts'
import { type Acceptance, acceptanceSetting } from '../../settings/acceptances/schema.ts'
import { type RecordWrite, toRecordWrite } from '../../settings/configuration-edit.ts'
import { readNamedRecords } from '../../store/settings/read.ts'
import { type BaselineRouteDeps, editBaseline } from '../alerts/baseline.ts'
import { type MasterForwardDeps, openLocalStore } from '../core/forward-to-master.ts'
import { addAcceptance, deleteAcceptance } from '../settings/acceptances/edits.ts'
import { editSection } from '../settings/framework/edit-loop.ts'
import { replaceRecord } from '../settings/framework/records.ts'

const ADDRESS_TIMEOUT_MS = 20_000
/** Leaves room for the number that makes a name unique. */
const MAX_NAME_CHARS = 58

type AcceptanceDeps = MasterForwardDeps & BaselineRouteDeps

const readAcceptances = async (deps: AcceptanceDeps) =>
  readNamedRecords(await openLocalStore(deps), acceptanceSetting)

/** Returns the acceptance of a change, if it has one, and the name that it has or would get. */
async function locateAcceptance(deps: AcceptanceDeps, change: PlannedChange) {
  const all = await readAcceptances(deps)
  const stored = all.find(({ selector }) => selector.kind === 'change' && selector.change === change.name)
  const base = `change-${change.name}`.slice(0, MAX_NAME_CHARS)
  let name = base
  for (let number = 2; all.some((other) => other.name === name); number++) name = `${base}.${number}`
  return { name: stored?.name ?? name, stored }
}

/** True if the acceptance of a change has exactly these patterns, and lasts long enough. */
export async function isDeclared(
  deps: AcceptanceDeps,
  change: PlannedChange,
  { expect, until }: Pick<ChangeDeclaration, 'expect' | 'until'>,
): Promise<boolean> {
  const { stored } = await locateAcceptance(deps, change)
  if (stored?.selector.kind !== 'change') return expect.length === 0
  return isDeepStrictEqual(stored.selector.expect, expect) && stored.until! >= until
}

/** Has netqd list the addresses that the patterns select. Rejects if it gives no result. */
export async function fetchDeclaredAddresses(
  { paths }: AcceptanceDeps,
  request: AddressRequest,
): Promise<DeclaredAddress[]> {
  const selectsAddresses = (text: string) => ['address', 'link'].includes(parseFindingPattern(text).kind)
  if (!request.expect.some(selectsAddresses)) return []
  const query = { question: DECLARED_ADDRESSES_QUERY, args: { request: JSON.stringify(request) } }
  const options = { schema: addressReplySchema }
  return (await callRoute(paths.netqdSocket, runQueryRoute, query, ADDRESS_TIMEOUT_MS, options)).addresses
}

export interface ChangeDeclaration {
  readonly user: string
  readonly until: number
  readonly expect: readonly string[]
  readonly addresses: readonly DeclaredAddress[]
}

/**
 * Returns the write that stores the acceptance of a change, or deletes it if nothing is declared. It belongs
 * in one edit with the change's record, so that neither is ever stored without the other.
 */
export async function planAcceptanceWrite(
  deps: AcceptanceDeps,
  change: PlannedChange,
  declaration?: ChangeDeclaration,
): Promise<RecordWrite> {
  const { name } = await locateAcceptance(deps, change)
  if (!declaration?.expect.length) return toRecordWrite(acceptanceSetting.key, name, undefined)
  const { user, until, expect, addresses } = declaration
  const selector = { kind: 'change', change: change.name, expect, addresses } as const
  const acceptance: Acceptance = { ...describeOrigin(deps, change, user), name, until, selector }
  return toRecordWrite(acceptanceSetting.key, name, acceptance)
}

const describeOrigin = ({ self }: AcceptanceDeps, { comment }: PlannedChange, user: string) => ({
  created: Date.now(),
  by: `${user} on ${self}`,
  ...(comment && { comment }),
})

/**
 * Takes the losses that the declared removals explain out of the baseline. The record comes first, so that
 * whatever is taken out can be put back. `again` adds only what has gone since the last report.
 * @param time the end of the change, by the master's clock
 */
export async function acceptRemoval(
  deps: AcceptanceDeps,
  change: PlannedChange,
  removal: ChangeRemoval,
  { user, time }: { readonly user: string; readonly time: number },
): Promise<void> {
  const { stored } = await locateAcceptance(deps, change)
  // The acceptance may have been undone, and a token without the scope `accept` does not renew it.
  const accepted = stored?.selector.kind === 'change' ? stored.selector.expect : []
  const expect = removal.expect.filter((text) => accepted.includes(text))
  if (!stored || expect.length === 0) return
  const earlier = (await readAcceptances(deps)).flatMap((record) => {
    const { selector } = record
    const isOwn =
      selector.kind === 'removal' && selector.change === change.name && selector.time > change.time
    return isOwn
      ? { record, rows: selector.rows, isReported: selector.time <= (change.report?.time ?? 0) }
      : []
  })
  const reportedRows = earlier.flatMap(({ rows, isReported }) => (isReported ? rows : []))
  const known = new Set(reportedRows.map((row) => JSON.stringify(row)))
  const declared = expect.length === removal.expect.length ? removal.rows : []
  const rows = declared.filter((row) => !known.has(JSON.stringify(row)))
  const acceptance: Acceptance = {
    ...describeOrigin(deps, change, user),
    name: `removal-${change.name}`.slice(0, MAX_NAME_CHARS),
    selector: { kind: 'removal', change: change.name, expect, rows, time },
  }
  // The record of an end that failed covers nothing yet, so it could be displaced at any time. It is renewed
  // under its name, for which the baseline may already have kept losses.
  const failed = earlier.findLast(({ isReported }) => !isReported)?.record
  const isRenewed =
    failed !== undefined &&
    (await editSection(deps, (context) =>
      replaceRecord(context, acceptanceSetting, { ...acceptance, name: failed.name }, failed),
    ))
  const { name } = isRenewed ? failed : await addAcceptance(deps, acceptance)
  const { acceptedCount } = await editBaseline(deps, { change: stored.name, name })
  if (!isRenewed && acceptedCount + rows.length === 0) await deleteAcceptance(deps, name)
}
