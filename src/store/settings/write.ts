import type { Redis } from 'ioredis'
import type { SpooledAuditEntry } from '../../access/definitions/audit.ts'
import { MAX_AUDIT_ENTRIES } from '../../access/definitions/audit-events.ts'
import { isMissingFunction } from '../../base/messages/write-errors.ts'
import { acknowledgmentOutcomeSchema } from '../../detect/definitions/alerts/acknowledgment.ts'
import { MAX_CREDENTIALS } from '../../settings/devices/credential.ts'
import { deviceEditResultSchema } from '../../settings/devices/peer-routes.ts'
import { MAX_DEVICES } from '../../settings/devices/schema.ts'
import type { SettingEditOutcome } from '../../settings/framework/named-setting.ts'
import { type NamedSettingEdit, STORED_SETTINGS } from '../../settings/framework/registry.ts'
import { SCALAR_SETTINGS } from '../../settings/framework/scalar-settings.ts'
import type { SettingEdit, SettingKind, SettingWriteResult } from '../../settings/framework/setting-writes.ts'
import { LIMIT_DEFINITIONS, toLimitHashField } from '../../settings/limits/schema.ts'
import { waitForReplicaAck } from '../client/replication.ts'
import { writeLoginEdit } from './logins.ts'

type FunctionCaller = (name: string, ...args: (string | number)[]) => Promise<SettingEditOutcome>

interface SettingWriter<K extends SettingKind> {
  /** Returns the command that displays the edit's effect. */
  showCommand(edit: SettingEdit<K>): string
  write(call: FunctionCaller, edit: SettingEdit<K>): Promise<SettingWriteResult<K>>
}

const findNamedSetting = (edit: NamedSettingEdit) => STORED_SETTINGS.find(({ key }) => key === edit.key)!
const findScalarSetting = (edit: SettingEdit<'scalar'>) =>
  SCALAR_SETTINGS.find(({ name }) => name === edit.name)!

function toNamedEditArguments(edit: NamedSettingEdit): (string | number)[] {
  if (edit.do === 'del') return [edit.name]
  const { name } = edit.record
  const text = JSON.stringify(edit.record)
  if (edit.do === 'replace') return [name, text, edit.previous]
  return [name, edit.digest ?? name, text, findNamedSetting(edit).maxRecords]
}

const toAuditArguments = ({ sender, sequence, category, text }: SpooledAuditEntry) => [
  sender,
  sequence,
  category,
  MAX_AUDIT_ENTRIES[category],
  text,
]

function toDeviceEditCall(edit: SettingEdit<'devices'>): Parameters<FunctionCaller> {
  if (edit.do === 'put-credential')
    return ['netq_put_credential', JSON.stringify(edit.credential), MAX_CREDENTIALS]
  if (edit.do === 'put-device') {
    const { device, mayMove, replaces = '' } = edit
    return ['netq_put_device', JSON.stringify(device), MAX_DEVICES, Number(mayMove), replaces]
  }
  return [edit.do === 'del-device' ? 'netq_del_device' : 'netq_del_credential', edit.name]
}

const WRITERS: { readonly [K in SettingKind]: SettingWriter<K> } = {
  scalar: {
    showCommand(edit) {
      const { name, commands } = findScalarSetting(edit)
      // The one setting without `set` and `show` is the notifier's.
      return 'set' in commands ? `netq ${commands.showUsage ?? `show ${name}`}` : 'netq show channels'
    },
    write: (call, edit) => call(findScalarSetting(edit).redisFunction, edit.value).then(() => ({})),
  },
  named: {
    showCommand(edit) {
      const { showCommand, noun } = findNamedSetting(edit)
      return showCommand ?? `netq show ${noun}`
    },
    write: async (call, edit) => ({
      outcome: await call('netq_token', edit.key, edit.do, ...toNamedEditArguments(edit)),
    }),
  },
  checkInput: {
    showCommand: ({ hash }) => `netq show ${hash}`,
    write: (call, { hash, field, text }) => call('netq_token', hash, 'set', field, text).then(() => ({})),
  },
  intent: {
    showCommand: () => 'netq show intent',
    write: (call, { text }) => call('netq_token', 'intent', 'set', 'rules', text).then(() => ({})),
  },
  enrollment: {
    showCommand: () => 'netq show enrollment',
    async write(call, edit) {
      const changed: string[] = []
      if (edit.do === 'accept') {
        for (const { host, digest } of edit.agents)
          if ((await call('netq_accept', host, digest)) !== 'OK') changed.push(host)
        return { outcome: 'OK', changed }
      }
      const args =
        edit.do === 'add' ? [edit.token.name, edit.digest, JSON.stringify(edit.token)] : [edit.name]
      return { outcome: await call('netq_token', 'enrollment-tokens', edit.do, ...args), changed }
    },
  },
  logins: { showCommand: () => 'netq show enrollment', write: writeLoginEdit },
  labels: {
    showCommand: () => 'netq show labels',
    write: async (call, edit) => ({
      outcome: await call('netq_labels', edit.previous, edit.revision, edit.text),
    }),
  },
  devices: {
    showCommand: (edit) => `netq show ${edit.do.endsWith('-device') ? 'devices' : 'credentials'}`,
    async write(call, edit) {
      const [outcome, ...others] = (await call(...toDeviceEditCall(edit))) as unknown as string[]
      return deviceEditResultSchema.parse({ outcome, others })
    },
  },
  configuration: {
    showCommand: () => 'netq export',
    write: async (call, edit) => ({ outcome: await call('netq_configure', JSON.stringify(edit)) }),
  },
  limit: {
    showCommand: () => 'netq show limits',
    write(call, edit) {
      // Unless it is stored, audit-days follows history-days, which may be shorter than its default.
      const reset = edit.name === 'audit-days' ? LIMIT_DEFINITIONS[edit.name].amount : ''
      return call('netq_limit', toLimitHashField(edit), edit.amount ?? reset).then(() => ({}))
    },
  },
  tokenUse: {
    showCommand: () => 'netq show api-token',
    write: (call, { uses }) => call('netq_token_use', JSON.stringify(uses)).then(() => ({})),
  },
  audit: {
    showCommand: () => 'netq show audit-syslog',
    async write(call, edit) {
      if (edit.do === 'forward')
        await call(
          'netq_audit_state',
          'syslog',
          edit.syslog ? JSON.stringify(edit.syslog) : '',
          'problem',
          '',
        )
      else await call('netq_audit', ...edit.entries.flatMap(toAuditArguments))
      return {}
    },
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
    redis.call('FCALL', name, 0, ...args).catch(explainMissingFunction) as Promise<SettingEditOutcome>
  const result = await write(call, edit)
  if (isRefusal(result) || (await waitForReplicaAck(redis, clusterSize))) return result
  throw new Error(
    `no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: ${showCommand(edit)}`,
  )
}
