import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import {
  capitalize,
  type FieldForms,
  type FormValues,
  formatItems,
  joinSentence,
  type SectionForm,
  toChoices,
} from '../framework/section-form.ts'
import {
  findThresholdEvent,
  formatQuantity,
  OBJECT_KINDS,
  THRESHOLD_EVENT_IDS,
  type ThresholdEvent,
} from './events.ts'

interface Rule extends Partial<Record<'scope' | 'severity' | 'duration', string>> {
  readonly event: string
  readonly threshold?: number
  readonly channels?: readonly string[]
  readonly active?: boolean
}

/** The conditions of the metrics that are states. */
const STATE_CONDITIONS: Readonly<Record<string, string>> = {
  readOnly: 'a filesystem is read-only',
  fault: 'a sensor reports a fault',
}

const toLimitLevel = ({ vendorLimit }: ThresholdEvent): string =>
  vendorLimit?.endsWith('Alarm') ? 'alarm' : 'warning'

function labelEvent(eventId: string): string {
  const event = findThresholdEvent(eventId)!
  const { object, quantity, bound, metric, vendorLimit } = event
  const condition = STATE_CONDITIONS[metric] ?? `${quantity} too ${bound === 'upper' ? 'high' : 'low'}`
  return vendorLimit ? `Optics ${toLimitLevel(event)}: ${condition}` : `${capitalize(object)}: ${condition}`
}

function describeCondition({ event: eventId, threshold }: Rule): string {
  const event = findThresholdEvent(eventId)
  // A server of a later release may have stored the rule.
  if (!event) return `${eventId} occurs`
  const { object, quantity, bound, metric } = event
  const limit =
    threshold === undefined ? `the module's ${toLimitLevel(event)} limit` : formatQuantity(threshold, event)
  const subject = object === 'service' ? `a service's ${quantity}` : quantity
  const verb = quantity.endsWith('s') ? 'are' : 'is'
  return STATE_CONDITIONS[metric] ?? `${subject} ${verb} ${bound === 'upper' ? 'above' : 'below'} ${limit}`
}

function describeFields(values: FormValues): FieldForms {
  const event = findThresholdEvent(values.event ?? '')
  const { noun, example } = OBJECT_KINDS[event?.object ?? 'host']
  const isState = event?.fixedThreshold !== undefined
  const unit = event ? ` (${event.unit})` : ''
  return {
    event: { label: 'Event', choices: toChoices(THRESHOLD_EVENT_IDS, labelEvent) },
    threshold: {
      label: `Threshold${unit}`,
      ...(event?.vendorLimit ? { help: "Empty means each module's own limit." } : { isRequired: true }),
      isExcluded: isState,
    },
    duration: { label: 'Duration', help: 'How long it must last. Empty means one sample.', example: '5m' },
    scope: {
      label: 'Scope',
      help: `A hostname, a glob or a label${noun === 'host' ? '' : `, then a comma and the ${noun}`}. Empty means all.`,
      example,
    },
    severity: { label: 'Severity', choices: toChoices(SEVERITIES), default: 'WARNING' },
    active: { label: 'Enabled', default: true },
    recovery: {
      label: `Recovery value${unit}`,
      help: 'The alert resolves at this value. Empty means the threshold.',
      isRare: true,
      isExcluded: isState,
    },
    channels: {
      label: 'Channels',
      help: 'They replace the channels that the filters select.',
      choicesFrom: 'channels',
      isRare: true,
    },
  }
}

export const thresholdsForm: SectionForm<Rule> = {
  key: 'thresholds',
  group: 'checks',
  title: 'Thresholds',
  describeFields,
  titleRow(name, { event }) {
    const isGenerated = name.startsWith(`${event}_`) && findThresholdEvent(event)
    return isGenerated ? `${labelEvent(event)} (${name.slice(event.length + 1).toLowerCase()})` : name
  },
  describeRow: (rule) =>
    joinSentence(
      rule.active === false && 'Disabled.',
      `${rule.severity} when ${describeCondition(rule)}`,
      rule.duration && `for ${rule.duration}`,
      `on ${rule.scope === '*' ? 'any node' : rule.scope}`,
      rule.channels && `, sent to ${formatItems(rule.channels)}`,
    ),
}
