import type { Redis } from 'ioredis'
import type { SpooledAuditEntry } from '../../access/definitions/audit.ts'
import { MAX_AUDIT_ENTRIES } from '../../access/definitions/audit-events.ts'
import { isMissingFunction } from '../../base/messages/write-errors.ts'
import { acknowledgmentOutcomeSchema } from '../../detect/definitions/alerts/acknowledgment.ts'
import { MAX_CREDENTIALS } from '../../settings/devices/credential.ts'
import { deviceEditResultSchema } from '../../settings/devices/peer-routes.ts'
import { MAX_DEVICES } from '../../settings/devices/schema.ts'
import { enrollmentSetting } from '../../settings/enrollment/schema.ts'
import type { NamedSettingRecord, SettingEditOutcome } from '../../settings/framework/named-setting.ts'
import { type NamedSettingEdit, STORED_SETTINGS } from '../../settings/framework/registry.ts'
import { decodeScalarValue, type ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import { SCALAR_SETTINGS, type ScalarSettingName } from '../../settings/framework/scalar-settings.ts'
import type { SettingEdit, SettingKind, SettingWriteResult } from '../../settings/framework/setting-writes.ts'
import { LIMIT_DEFINITIONS, toLimitHashField } from '../../settings/limits/schema.ts'
import { waitForReplicaAck } from '../client/replication.ts'
import { writeLoginEdit } from './logins.ts'

type FunctionCaller = (name: string, ...args: (string | number)[]) => Promise<SettingEditOutcome>

interface SettingWriter<K extends SettingKind> {
  /** Returns the word of the `netq show` command that displays the edit's effect. */
  noun(edit: SettingEdit<K>): string
  /** The words before the noun, if they are not `netq show`. */
  readonly showPrefix?: string
  write(call: FunctionCaller, edit: SettingEdit<K>): Promise<SettingWriteResult<K>>
}

/** Returns undefined for an edit of the check inputs, which shares the peer call of the named settings. */
const findSetting = (edit: NamedSettingEdit) =>
  STORED_SETTINGS.find(({ peer }) => [peer.add, peer.replace, peer.delete].includes(edit.do))

function toNamedEditArguments(edit: NamedSettingEdit): (string | number)[] {
  const setting = findSetting(edit)
  if (!setting) return ['checks', 'set', edit.name!, edit.text as string]
  const { key, peer, maxRecords } = setting
  if (edit.do === peer.delete) return [key, 'del', edit.name!]
  const record = edit[peer.property] as NamedSettingRecord
  if (edit.do === peer.replace) return [key, 'replace', record.name, JSON.stringify(record), edit.previous!]
  return [key, 'add', record.name, edit.digest ?? record.name, JSON.stringify(record), maxRecords]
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

type Writers<Kinds extends SettingKind> = { readonly [K in Kinds]: SettingWriter<K> }

const writers: Writers<Exclude<SettingKind, ScalarSettingName> | 'enrollment'> = {
  named: {
    noun: (edit) => findSetting(edit)?.noun ?? 'checks',
    write: async (call, edit) => ({ outcome: await call('netq_token', ...toNamedEditArguments(edit)) }),
  },
  intent: {
    noun: () => 'intent',
    write: (call, { text }) => call('netq_token', 'intent', 'set', 'rules', text).then(() => ({})),
  },
  enrollment: {
    noun: () => 'enrollment',
    async write(call, edit) {
      const changed: string[] = []
      if (edit.do === 'choose')
        return { outcome: await call(enrollmentSetting.wire.redisFunction, edit.choice), changed }
      if (edit.do === 'accept') {
        for (const { host, digest } of edit.agents)
          if ((await call('netq_accept', host, digest)) !== 'OK') changed.push(host)
        return { outcome: 'OK', changed }
      }
      const args =
        edit.do === 'add' ? [edit.token.name, edit.digest, JSON.stringify(edit.token)] : [edit.name]
      return { outcome: await call('netq_token', 'enrolment-tokens', edit.do, ...args), changed }
    },
  },
  logins: { noun: () => 'store-access', write: writeLoginEdit },
  labels: {
    noun: () => 'labels',
    write: async (call, edit) => ({
      outcome: await call('netq_labels', edit.previous, edit.revision, edit.text),
    }),
  },
  devices: {
    noun: (edit) => (edit.do === 'put-device' || edit.do === 'del-device' ? 'devices' : 'credentials'),
    async write(call, edit) {
      const [outcome, ...others] = (await call(...toDeviceEditCall(edit))) as unknown as string[]
      return deviceEditResultSchema.parse({ outcome, others })
    },
  },
  configuration: {
    noun: () => 'export',
    showPrefix: 'netq',
    write: async (call, edit) => ({ outcome: await call('netq_configure', JSON.stringify(edit)) }),
  },
  limit: {
    noun: () => 'limits',
    async write(call, edit) {
      if (edit.name === 'audit-days')
        await call('netq_audit_state', 'min-days', edit.amount ?? LIMIT_DEFINITIONS[edit.name].amount)
      else await call('netq_limit', toLimitHashField(edit), edit.amount ?? '')
      return {}
    },
  },
  tokenUse: {
    noun: () => 'api-token',
    write: (call, { uses }) => call('netq_token_use', JSON.stringify(uses)).then(() => ({})),
  },
  audit: {
    noun: () => 'audit-syslog',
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
    noun: () => 'alerts',
    async write(call, { id, acknowledgment }) {
      const outcome = await call('netq_acknowledge', id, acknowledgment ? JSON.stringify(acknowledgment) : '')
      return { outcome: acknowledgmentOutcomeSchema.parse(outcome) }
    },
  },
}

function toScalarWriter({ name, commands, values, wire }: ScalarSetting): SettingWriter<SettingKind> {
  return {
    // The one setting without `set` and `show` is the notifier's.
    noun: () => ('set' in commands ? name : 'channels'),
    ...('set' in commands && commands.showUsage && { showPrefix: 'netq config ts show' }),
    write: (call, edit) =>
      call(wire.redisFunction, decodeScalarValue(values, wire.toPeerRequest, edit)!).then(() => ({})),
  }
}

const WRITERS = {
  ...Object.fromEntries(SCALAR_SETTINGS.map((setting) => [setting.name, toScalarWriter(setting)])),
  ...writers,
} as Writers<SettingKind>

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
  const { noun, write, showPrefix = 'netq show' } = WRITERS[kind]
  const call: FunctionCaller = (name, ...args) =>
    redis.call('FCALL', name, 0, ...args).catch(explainMissingFunction) as Promise<SettingEditOutcome>
  const result = await write(call, edit)
  if (isRefusal(result) || (await waitForReplicaAck(redis, clusterSize))) return result
  const setting = kind === 'named' ? findSetting(edit as NamedSettingEdit) : undefined
  const showCommand = setting?.showCommand ?? `${showPrefix} ${noun(edit)}`
  throw new Error(
    `no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: ${showCommand}`,
  )
}
