import { expect, test } from 'vitest'
import { runCommandLine } from '../../../../src/cli/main.ts'

test.each([
  ['add channel slack ops https://a.example/sesame', 'word 5 after netq is not valid: expected webhook'],
  ['add channel pagerduty ops sesame', 'expected api-access-key or api-integration-key'],
  ['add channel pagerduty ops api-integration-key sesame extra', 'word 7'],
  ['add chanel pagerduty ops api-integration-key sesame', 'netq add channel pagerduty <name>'],
  ['add channel pagrduty ops api-integration-key sesame', 'word 3'],
  ['add channel webhook w url http://a secret sesame severity', 'the command is incomplete'],
  ['add channel email m server a from a@b.c to a@b.c user u pasword sesame', 'expected password'],
  ['add notification channel pagerduty ops key sesame', 'word 6'],
  ['config ts add notifier pagerduty ops sesame', 'word 7'],
  ['config ts add notifier webhook w url http://a secret sesame', 'not repeated'],
  ['add channel webhook w url http://a secret sesame --help', 'The command can be followed'],
  ['help add channel pagerduty ops api-integration-key sesame', 'no command matches'],
  ['setup pagerduty sesame yse', 'word 4'],
  ['notify https://a.example/sesame', 'not repeated'],
])('netq %s is explained without its secret', async (line, explanation) => {
  let output = ''
  const append = async (text: string | Uint8Array) => {
    output += text
  }
  await runCommandLine(line.split(' '), {}, { out: append, err: append, confirm: async () => undefined })
  expect(output).toContain(explanation)
  expect(output).not.toContain('sesame')
})
