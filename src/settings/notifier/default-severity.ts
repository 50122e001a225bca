import type { Severity } from '../../protocol/alerts/notifications.ts'

/** The lowest severity that a type of channel gets by default. Whatever PagerDuty gets wakes someone. */
export const getDefaultSeverity = (type: string): Severity => (type === 'pagerduty' ? 'ERROR' : 'INFO')
