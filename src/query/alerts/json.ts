import { CHECK_VERDICTS } from '../../checks/engine/types.ts'
import {
  ALERT_STATES,
  type Alert,
  type AlertingStatus,
  findCulprit,
  toAcknowledgmentJson,
} from '../../protocol/alerts/alert.ts'
import type { LostTraffic } from '../../protocol/alerts/alert-losses.ts'
import { type ApiLoss, DELIVERY_STATUSES } from '../../protocol/alerts/api-alerts.ts'
import { CONDITION_SOURCES } from '../../protocol/alerts/condition.ts'
import { findBgpSession } from '../../protocol/alerts/earlier-rows.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { isFlapping, predictResolution } from '../../protocol/alerts/resolution-wait.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import { UNSENT_CODES } from '../../protocol/alerts/unsent-reasons.ts'
import { toWaitsJson, WAIT_REASONS } from '../../protocol/alerts/waits.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  examplePathSchema,
  labelsSchema,
  nullableStringSchema,
  numberSchema,
  orNull,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, withFormat } from '../core/result-columns.ts'
import type { Delivery } from './deliveries.ts'

export const acknowledgmentSchema = orNull(
  createObjectSchema({ user: stringSchema, time: timestampSchema, comment: nullableStringSchema }),
)

const namesSchema = createArraySchema(stringSchema)
const endSchema = { ...orNull(namesSchema), description: 'nodes, addresses or prefixes; null if too many' }
const lossSchema = createObjectSchema({
  from: endSchema,
  to: endSchema,
  prefix: { ...nullableStringSchema, description: 'set if only the packets for this prefix are lost' },
  protocol: { ...nullableStringSchema, description: 'set if only some ports of this protocol are lost' },
  measured: { ...booleanSchema, description: 'true if probes or counters show the loss' },
  partial: { ...booleanSchema, description: 'true if some packets arrive' },
})

const deliverySchema = createObjectSchema({
  channel: { ...nullableStringSchema, description: 'null for a reason that applies to all channels' },
  status: createEnumSchema(...DELIVERY_STATUSES, ...UNSENT_CODES),
  name: {
    ...nullableStringSchema,
    description: 'the filter, silence, node, user, rule or severity behind it',
  },
  time: orNull(timestampSchema),
  text: stringSchema,
})

export const ALERTS_SCHEMA: ResultSchema = {
  name: 'alerts',
  columns: defineColumns({
    id: 'ID',
    severity: 'Severity',
    state: 'State',
    since: 'Started',
    resolvedAt: { title: 'Lasted', span: ['since', 'resolvedAt'] },
    summary: { title: 'Summary', parts: ['summary', 'cause'] },
  }),
  fields: {
    id: withFormat(stringSchema, 'alert-id'),
    state: createEnumSchema(...ALERT_STATES),
    severity: createEnumSchema(...SEVERITIES),
    hostname: stringSchema,
    labels: labelsSchema,
    summary: stringSchema,
    fault: { ...stringSchema, description: 'what failed: the summary without those whom it affects' },
    culprit: {
      ...nullableStringSchema,
      description: 'the node to repair; null if unknown, or the fault is over',
    },
    loss: {
      ...orNull(
        createObjectSchema({
          victims: createArraySchema(stringSchema),
          victimCount: numberSchema,
          service: stringSchema,
          peers: createArraySchema(stringSchema),
        }),
      ),
      description: 'who had lost what at the latest notification; `victims` has the first 3',
    },
    affected: {
      ...createArraySchema(stringSchema),
      description: 'the first 100 nodes and addresses that it cuts off now, end hosts first',
    },
    affectedCount: numberSchema,
    since: timestampSchema,
    firedAt: orNull(timestampSchema),
    waits: {
      ...createArraySchema(
        createObjectSchema({
          reason: createEnumSchema(...Object.keys(WAIT_REASONS)),
          seconds: orNull(numberSchema),
        }),
      ),
      description: 'why it was pending, in order; `seconds` is null while a wait lasts',
    },
    resolvedAt: orNull(timestampSchema),
    cause: orNull(createObjectSchema({ hostname: stringSchema, text: stringSchema, time: timestampSchema })),
    acknowledgment: acknowledgmentSchema,
    silenced: booleanSchema,
    accepted: { ...booleanSchema, description: 'true if an operator closed it by accepting the state' },
    flapping: booleanSchema,
    returns: { ...numberSchema, description: 'how often the fault has come back' },
    clearedAt: orNull(timestampSchema),
    resolvesAt: orNull(timestampSchema),
    update: { ...nullableStringSchema, description: 'what had become worse at the latest notification' },
    deliveries: {
      ...withFormat(orNull(createArraySchema(deliverySchema)), 'count'),
      description: 'where it was sent, and why not to the other channels; null without `alert-id`',
    },
    losses: {
      ...withFormat(createArraySchema(lossSchema), 'count'),
      description: 'who cannot reach whom: each of `from` and each of `to`, in at least one direction',
    },
    flows: { ...namesSchema, description: 'the lost flows; `*` stands for those beyond 200' },
    conditions: withFormat(
      createArraySchema(
        createObjectSchema({
          source: createEnumSchema(...CONDITION_SOURCES),
          name: { ...stringSchema, description: 'the event type, the check or the threshold rule' },
          scope: stringSchema,
          severity: createEnumSchema(...SEVERITIES),
          hostname: stringSchema,
          interface: nullableStringSchema,
          peer: nullableStringSchema,
          session: {
            ...orNull(createObjectSchema({ vrf: stringSchema, neighbor: stringSchema })),
            description: 'the BGP session of a failure of check bgp',
          },
          examplePath: {
            ...orNull(examplePathSchema),
            description: 'the arguments of a trace that follows one of the failed paths',
          },
          message: stringSchema,
          title: { ...stringSchema, description: 'the message, or a line that covers both ends of a link' },
          detail: { ...booleanSchema, description: 'true if another condition stands for the same object' },
          lossId: nullableStringSchema,
          since: timestampSchema,
          clearedAt: orNull(timestampSchema),
        }),
      ),
      'count',
    ),
    omittedConditions: numberSchema,
  },
  extraFields: {
    evaluation: {
      description: 'null if alerts were never evaluated, and for an earlier time',
      ...orNull(
        createObjectSchema({
          time: timestampSchema,
          current: { ...booleanSchema, description: 'false if the evaluation has stopped' },
          problems: createArraySchema(stringSchema),
          pendingChecks: {
            ...createArraySchema(stringSchema),
            description: 'the checks that have yet to run, or are behind the changes',
          },
          checks: createArraySchema(
            createObjectSchema({
              check: stringSchema,
              verdict: createEnumSchema(...CHECK_VERDICTS),
              time: timestampSchema,
              judged: numberSchema,
              failed: numberSchema,
              accepted: numberSchema,
              unknown: numberSchema,
            }),
          ),
        }),
      ),
    },
    inEffect: {
      ...orNull(
        createObjectSchema({
          acknowledgments: numberSchema,
          silences: numberSchema,
          acceptances: numberSchema,
        }),
      ),
      description: 'how many there are in all, whatever the filters; null for an earlier time',
    },
    probesOn: {
      ...orNull(booleanSchema),
      description: 'false if no probes verify the checks of reachability; null for an earlier time',
    },
    flowLearningOn: {
      ...orNull(booleanSchema),
      description: 'false if only the declared TCP ports are watched; null for an earlier time',
    },
  },
}

const toSeconds = (ms: number | undefined) => (ms === undefined ? null : ms / 1000)

const toLossJson = ({ from, to, prefix, protocol, measured, partial }: LostTraffic): ApiLoss => ({
  from,
  to,
  prefix: prefix ?? null,
  protocol: protocol ?? null,
  measured: measured === true,
  partial: partial === true,
})

export function toAlertJson(alert: Alert): Record<string, unknown> {
  const { id, state, severity, hostname, summary, headline, cause, acknowledgment, affected = [] } = alert
  // Rows of releases before 0.5.0 name only the victims.
  const { losses = affected.length > 0 && !headline ? [{ from: null, to: affected }] : [] } = alert
  return {
    id,
    state,
    severity,
    hostname,
    labels: alert.labels ?? {},
    summary,
    fault: headline?.fault ?? summary,
    culprit: findCulprit(alert),
    loss: headline?.loss ? { peers: [], ...headline.loss } : null,
    affected,
    affectedCount: affected.length + (alert.omittedNodes ?? 0),
    since: toSeconds(alert.since),
    firedAt: toSeconds(alert.firedAt),
    waits: toWaitsJson(alert),
    resolvedAt: toSeconds(alert.resolvedAt),
    cause: cause ? { hostname: cause.hostname, text: cause.text, time: toSeconds(cause.time) } : null,
    acknowledgment: acknowledgment ? toAcknowledgmentJson(acknowledgment) : null,
    silenced: alert.notification?.silenced === true,
    accepted: alert.isAccepted === true,
    flapping: isFlapping(alert.recurrence),
    returns: alert.recurrence?.returns ?? 0,
    clearedAt: toSeconds(alert.clearedAt),
    resolvesAt: toSeconds(predictResolution(alert)),
    update: alert.notification?.update ?? null,
    deliveries: null,
    losses: losses.map(toLossJson),
    flows: alert.flows ?? [],
    conditions: alert.conditions.map((condition) => ({
      source: condition.source,
      name: condition.name,
      scope: condition.scope,
      severity: condition.severity,
      hostname: condition.hostname,
      interface: condition.interface ?? null,
      peer: condition.peer ?? null,
      session: findBgpSession(condition) ?? null,
      message: condition.message,
      title: condition.title ?? condition.message,
      detail: condition.isDetail === true,
      lossId: condition.lossId ?? null,
      examplePath: condition.examplePath ?? null,
      since: toSeconds(condition.since),
      clearedAt: toSeconds(condition.clearedAt),
    })),
    omittedConditions: alert.omitted ?? 0,
  }
}

export const toSingleAlertJson = (
  alert: Alert,
  deliveries: readonly Delivery[],
): Record<string, unknown> => ({
  ...toAlertJson(alert),
  deliveries: deliveries.map((one) => ({ ...one, time: toSeconds(one.time ?? undefined) })),
})

export function toEvaluationJson(status: AlertingStatus, now: number): object {
  const { time, problems, checks, pendingChecks = [] } = status
  return {
    time: toSeconds(time),
    current: now - time <= STALE_MS,
    problems,
    pendingChecks,
    checks: checks.map(({ check, verdict, judged, failed, accepted = 0, unknown, time: ranAt }) => ({
      check,
      verdict,
      time: toSeconds(ranAt),
      judged,
      failed,
      accepted,
      unknown,
    })),
  }
}
