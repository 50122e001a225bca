import { isDeepStrictEqual } from 'node:util'
import { errorMessage } from '../../base/platform/log.ts'
import { createNodeMatcher } from '../../base/text/net/node-selector.ts'
import { ABANDONED_AFTER_MS, type PlannedChange } from '../../protocol/change-gate/change.ts'
import {
  beginRequestSchema,
  createChangeRefusal,
  parseChangeRequest,
} from '../../protocol/change-gate/requests.ts'
import { type CommandResult, commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { changeSetting } from '../../settings/changes/schema.ts'
import { buildAddEdit, buildReplaceEdit } from '../../settings/registry.ts'
import { snapshotSetting } from '../../settings/snapshots/schema.ts'
import { readNamedRecord, readNamedRecords } from '../../store/settings/read.ts'
import { openLocalStore, writeSetting } from '../core/forward-to-master.ts'
import { readAgents } from '../core/host-patterns.ts'
import { type ChangeDeclaration, fetchDeclaredAddresses, planAcceptanceWrite } from './acceptance.ts'
import {
  awaitMasterTime,
  type ChangeCaller,
  type ChangeGateDeps,
  deleteChangeRecords,
  removeChange,
} from './records.ts'

/** Records the start of a change, accepts its patterns, and opens its window. It can be repeated. */
export async function beginChange(
  deps: ChangeGateDeps,
  body: object,
  { user, mayAccept }: ChangeCaller,
): Promise<CommandResult[]> {
  const { silence: silenceMs, ...request } = parseChangeRequest(beginRequestSchema, body)
  const { name, nodes } = request
  const agents = await readAgents(deps)
  const unmatched = nodes?.split(',').find((pattern) => !agents.some(createNodeMatcher(pattern)))
  if (unmatched) throw createChangeRefusal(`No node matches ${unmatched}. See: netq show agents`)
  if (await readNamedRecord(await openLocalStore(deps), snapshotSetting, name))
    throw new ApiError(apiErrors.create('moment-taken', { name }))
  const expect = mayAccept ? request.expect : []
  const hasSilence = silenceMs !== undefined
  const draft = { ...request, acceptable: expect, hasSilence, created: Date.now(), by: user }
  const addresses = await fetchDeclaredAddresses(deps, { expect }).catch((error: unknown) => {
    throw createChangeRefusal(`netqd did not list the addresses to expect: ${errorMessage(error)}`)
  })
  const { change, isNew } = await storeChange(deps, draft, { user, expect, addresses })
  const started = commandResults.create(isNew ? 'change-begun' : 'change-already-open', {
    name,
    time: change.time,
  })
  if (silenceMs === undefined) return [started]
  const until = Date.now() + silenceMs
  try {
    await deps.windows.open(change, until)
  } catch (error) {
    // A refusal says that nothing was changed.
    if (isNew && error instanceof ApiError) await deleteChangeRecords(deps, change)
    throw error
  }
  return [started, commandResults.create('change-silenced', { nodes: nodes!, time: until })]
}

const listOptions = ({ nodes, hasSilence, expect, ignore }: PlannedChange) => [
  nodes,
  hasSilence,
  expect,
  ignore,
]

/** Starts over whenever another request has written first. */
async function storeChange(
  deps: ChangeGateDeps,
  draft: Omit<PlannedChange, 'time'>,
  declaration: Omit<ChangeDeclaration, 'until'>,
) {
  const { name } = draft
  for (;;) {
    const change = changeSetting.schema.parse({ ...draft, time: await awaitMasterTime(deps) })
    const existing = await readNamedRecord(await openLocalStore(deps), changeSetting, name)
    if (existing && !existing.report) {
      // An interrupted `end` may have appended patterns, and its job starts over.
      const begun = { ...existing, expect: existing.expect.slice(0, change.expect.length) }
      if (isDeepStrictEqual(listOptions(begun), listOptions(change)))
        return { change: existing, isNew: false }
      throw new ApiError(apiErrors.create('change-open', { name }))
    }
    // The retry of a failed job would take the damage for the starting point, and pass.
    if (existing && existing.report?.verdict !== 'passed')
      throw new ApiError(apiErrors.create('change-not-passed', { name }))
    if (existing) await deps.windows.close(existing)
    const edit = existing
      ? buildReplaceEdit(changeSetting, change, existing)
      : buildAddEdit(changeSetting, change)
    const until = change.time + ABANDONED_AFTER_MS
    const acceptance = await planAcceptanceWrite(deps, change, { ...declaration, until })
    const records = [...edit.records, acceptance]
    const { outcome } = await writeSetting(deps, 'configuration', { records })
    if (outcome === 'OK') return { change, isNew: true }
    if (outcome === 'FULL') await removeOldest(deps, change.time)
  }
}

/** Spares the changes that are in progress, unless all are. */
async function removeOldest(deps: ChangeGateDeps, now: number): Promise<void> {
  const changes = await readNamedRecords(await openLocalStore(deps), changeSetting)
  if (changes.length < changeSetting.maxRecords) return
  const finished = changes.findLast(({ report, time }) => report || now - time > ABANDONED_AFTER_MS)
  await removeChange(deps, finished ?? changes.at(-1)!)
}
