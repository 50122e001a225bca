/** The forms on the console's validation page. */

import type { AdminAction } from '../../protocol/console/console-api.ts'

const toDefaultName = (check: string, host: string) =>
  `${check}-${host === '' ? 'all' : host}`.replaceAll(/[^\w.-]/g, '_').slice(0, 64)

const optionalWords = (word: string, value = '') => (value === '' ? [] : [word, value])

export function buildSuppressAction(check: string, hosts: readonly string[]): AdminAction {
  return {
    title: 'Suppress failures',
    description:
      'Matching failures are listed as suppressed and not counted. Without a duration, only the present ones are, until they clear, and at least one must match. The Alerts page lists this as an acceptance.',
    fields: {
      host: {
        label: 'Host',
        value: hosts.length === 1 ? hosts[0]! : '',
        hint: 'all',
        suggestions: hosts,
        optional: true,
      },
      about: { label: 'Failing object', hint: "all, or swp51, 'spine*'", optional: true },
      span: { label: 'Duration', value: '2h', hint: 'until it clears', optional: true },
      name: {
        label: 'Name',
        hint: toDefaultName(check, hosts.length === 1 ? hosts[0]! : ''),
        optional: true,
      },
    },
    toWords: ({ host = '', about, span, name }) => [
      ...['add', 'suppression', name || toDefaultName(check, host), 'check', check],
      ...[
        ...optionalWords('hostname', host),
        ...optionalWords('about', about),
        ...optionalWords('for', span),
      ],
    ],
  }
}

export function buildUnsuppressAction(names: readonly string[]): AdminAction {
  return {
    title: 'Remove a suppression',
    fields: { name: { label: 'Suppression', value: names[0]!, suggestions: names } },
    toWords: ({ name = '' }) => ['del', 'suppression', name],
  }
}
