import type { Redis } from 'ioredis'
import type { SpooledAuditEntry } from '../../protocol/access/audit.ts'
import { MAX_AUDIT_ENTRIES } from '../../protocol/access/audit-events.ts'
import { acknowledgmentOutcomeSchema } from '../../protocol/alerts/acknowledgment.ts'
import { isMissingFunction } from '../../protocol/messages/write-errors.ts'
import { editResultSchema } from '../../settings/configuration-edit.ts'
import { getShowCommand } from '../../settings/setting-hashes.ts'
import type { SettingEdit, SettingKind, SettingWriteResult } from '../../settings/setting-writes.ts'
import { waitForReplicaAck } from '../client/replication.ts'
import { writeLoginEdit } from './logins.ts'

type FunctionCaller = (name: string, ...args: (string | number)[]) => Promise<unknown>

interface SettingWriter<K extends SettingKind> {
  /** Returns the command that displays the edit's effect. */
  showCommand(edit: SettingEdit<K>): string
  write(call: FunctionCaller, edit: SettingEdit<K>): Promise<SettingWriteResult<K>>
}

const toAuditArguments = ({ sender, sequence, category, text }: SpooledAuditEntry) => [
  sender,
  sequence,
  category,
  MAX_AUDIT_ENTRIES[category],
  text,
]

const WRITERS: { readonly [K in SettingKind]: SettingWriter<K> } = {
  configuration: {
    showCommand: ({ guards, records: [first] }) => (first && !guards ? getShowCommand(first) : 'netq export'),
    async write(call, edit) {
      const reply = await call('netq_configure', JSON.stringify(edit))
      const [existing, [outcome, ...devices]] = reply as [number, string[]]
      return editResultSchema.parse({ outcome, hasReplaced: existing > 0, devices })
    },
  },
  approval: {
    showCommand: () => 'netq show enrollment',
    async write(call, { agents }) {
      const changed: string[] = []
      for (const { host, digest } of agents)
        if ((await call('netq_accept', host, digest)) !== 'OK') changed.push(host)
      return { changed }
    },
  },
  logins: { showCommand: () => 'netq show enrollment', write: writeLoginEdit },
  tokenUse: {
    showCommand: () => 'netq show api-token',
    write: (call, { uses }) => call('netq_token_use', JSON.stringify(uses)).then(() => ({})),
  },
  audit: {
    showCommand: () => 'netq show audit-syslog',
    write: (call, { entries }) => call('netq_audit', ...entries.flatMap(toAuditArguments)).then(() => ({})),
  },
  alertAcknowledgment: {
    showCommand: () => 'netq show alerts',
    async write(call, { id, acknowledgment }) {
      const outcome = await call('netq_acknowledge', id, acknowledgment ? JSON.stringify(acknowledgment) : '')
      return { outcome: acknowledgmentOutcomeSchema.parse(outcome) }
    },
  },
}

/** A new master has the library of its predecessor until its control loop replaces it. */
export function explainMissingFunction(error: Error): never {
  if (!isMissingFunction(error.message)) throw error
  throw new Error(
    'the master has not loaded its Redis functions yet. Nothing was changed. Try again in a few seconds',
  )
}

/** Anyone can cause a refused login, so it is not worth a replica's or a disk's time. */
export const isRefusal = (result: object): boolean => 'refusal' in result

/** Applies an edit on the master and, with HA on, waits for a replica. Rejects if none acknowledges it. */
export async function applySettingEdit<K extends SettingKind>(
  redis: Redis,
  clusterSize: number,
  kind: K,
  edit: SettingEdit<K>,
): Promise<SettingWriteResult<K>> {
  const { showCommand, write } = WRITERS[kind]
  const call: FunctionCaller = (name, ...args) =>
    redis.call('FCALL', name, 0, ...args).catch(explainMissingFunction)
  const result = await write(call, edit)
  if (isRefusal(result) || (await waitForReplicaAck(redis, clusterSize))) return result
  throw new Error(
    `no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: ${showCommand(edit)}`,
  )
}
