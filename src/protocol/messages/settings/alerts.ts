import { fixedMessage, withHttpStatus } from '../catalog.ts'

export const alertSettingErrors = withHttpStatus(400, {
  'bad-alert-notifications': fixedMessage(
    'Alert notifications can be added or deleted. Nothing was changed.',
  ),
})

export const alertSettingResults = {
  'alert-notifications-on': fixedMessage(
    'Alert notifications are on. Channels get one Alert event when an alert fires and one when it resolves, in place of the network events that alerts cover. Syslog, and filters with a rule on type or message, still get those events.',
  ),
  'alert-notifications-off': fixedMessage(
    'Alert notifications are off. Channels get each network event. To list the alerts: netq show alerts',
  ),
}
