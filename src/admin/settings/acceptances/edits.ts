/** Adds acceptances. Those without any effect give way, so that they neither pile up nor block a new one. */

import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import {
  type Acceptance,
  type AcceptanceUse,
  acceptanceSetting,
  MAX_ACCEPTANCES,
} from '../../../settings/acceptances/schema.ts'
import {
  isSuppression,
  MAX_SUPPRESSIONS,
  type Suppression,
} from '../../../settings/acceptances/suppression.ts'
import { type RecordWrite, toRecordWrite } from '../../../settings/configuration-edit.ts'
import { readAcceptanceUses } from '../../../store/read/accepted-findings.ts'
import type { MasterForwardDeps } from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import { deleteRecord } from '../framework/records.ts'
import { EditConflictError } from '../framework/section.ts'

interface Addition {
  readonly added: Acceptance
  readonly displaced: readonly AcceptanceUse[]
}

/**
 * Stores the acceptance of an alert, a loss or a change. If its name is taken, that gets a number appended.
 * Throws ApiError if there is no room.
 */
export function addAcceptance(deps: MasterForwardDeps, acceptance: Acceptance): Promise<Acceptance> {
  return add(deps, (uses) => {
    const own = uses.filter((use) => !isSuppression(use.acceptance))
    const { selector } = acceptance
    const isReplaced = ({ acceptance: { selector: other } }: AcceptanceUse) =>
      selector.kind === 'alert' && other.kind === 'alert' && other.id === selector.id
    const displaced = own.filter((use) => !use.isInEffect || isReplaced(use))
    if (own.length - displaced.length >= MAX_ACCEPTANCES) {
      // What it has removed from the baseline then stays removed.
      const oldest = own.find((use) => use.canRestore && use.findings === 0)
      if (!oldest) throw new ApiError(apiErrors.create('many-acceptances', { max: MAX_ACCEPTANCES }))
      displaced.push(oldest)
    }
    const taken = uses.filter((use) => use.canRestore || !displaced.includes(use))
    const isTaken = (name: string) => taken.some((use) => use.acceptance.name === name)
    let { name } = acceptance
    for (let number = 2; isTaken(name); number++) name = `${acceptance.name}.${number}`
    return { added: { ...acceptance, name }, displaced }
  })
}

/**
 * A suppression that has ended stays until its name or its place is needed, so that applying a file again
 * does not renew it. Throws ApiError if the name is taken or there is no room.
 */
export async function addSuppression(deps: MasterForwardDeps, suppression: Suppression): Promise<void> {
  const { name } = suppression
  await add(deps, (uses) => {
    const same = uses.find((use) => use.acceptance.name === name)
    if (same?.isInEffect) throw new ApiError(apiErrors.create('suppression-taken', { name }))
    const others = uses.filter((use) => isSuppression(use.acceptance) && use !== same)
    if (others.length < MAX_SUPPRESSIONS) return { added: suppression, displaced: [] }
    const ended = others.filter((use) => !use.isInEffect)
    const displaced = ended.find((use) => use.acceptance.until !== undefined) ?? ended[0]
    if (!displaced) throw new ApiError(apiErrors.create('many-suppressions'))
    return { added: suppression, displaced: [displaced] }
  })
}

/** Resolves to false if no acceptance has that name. */
export const deleteAcceptance = (deps: MasterForwardDeps, name: string): Promise<boolean> =>
  editSection(deps, (context) => deleteRecord(context, acceptanceSetting, name))

function add(deps: MasterForwardDeps, plan: (uses: AcceptanceUse[]) => Addition): Promise<Acceptance> {
  return editSection(deps, async ({ openStore, write }) => {
    const uses = await readAcceptanceUses(await openStore(), Date.now())
    const { added, displaced } = plan(uses)
    const toWrite = (name: string): RecordWrite => {
      const stored = uses.find((use) => use.acceptance.name === name)?.acceptance
      return {
        ...toRecordWrite(acceptanceSetting.key, name, name === added.name ? added : undefined),
        requires: { is: 'unchanged', previous: stored ? JSON.stringify(stored) : '' },
      }
    }
    const names = new Set([added.name, ...displaced.map((use) => use.acceptance.name)])
    const { outcome } = await write({ records: [...names].map(toWrite) })
    if (outcome !== 'OK') throw new EditConflictError(apiErrors.create('configuration-outdated'))
    return added
  })
}
