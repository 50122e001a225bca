import { expect, it } from 'vitest'
import { describeVictims } from '../../../web/lib/alert-victims.ts'
import { createAlert } from '../../support/api-alerts.ts'

const loss = { victims: ['server03'], victimCount: 1, service: 'connectivity', peers: ['server01'] }

it.each([
  [undefined, {}],
  ['server03 lost connectivity to server01', { loss }],
  ['server03 lost connectivity to server01', { loss, affected: ['server03'] }],
  ['a, b and 148 other nodes lost connectivity', { loss, affected: [...'abcd'], affectedCount: 150 }],
  ['server03 lost redundancy', { loss: { ...loss, service: 'redundancy', peers: [] } }],
  ['server04 lost traffic', { loss: { ...loss, service: 'redundancy' }, affected: ['server04'] }],
  ['server04 lost traffic', { loss: null, affected: ['server04'] }],
])('names the present victims of an alert: %s (%#)', (text, fields) => {
  expect(describeVictims(createAlert(fields))).toBe(text)
})
