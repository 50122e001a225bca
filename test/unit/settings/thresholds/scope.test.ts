import { expect, test } from 'vitest'
import { createRule, requireThresholdEvent } from '../../../../src/admin/settings/thresholds/edit.ts'
import { compileScope } from '../../../../src/settings/thresholds/scope.ts'

const create = (scope: string, hasDevices: boolean) =>
  createRule(
    { name: 'busy', created: 0, by: 'root' },
    requireThresholdEvent('TCA_TX_UTILIZATION_UPPER'),
    { scope, threshold: 80 },
    hasDevices,
  )

test.each(['Ethernet1/1', 'xe-0/0/0:1', 'Slot: 0 Port: 1', 'Port 1, (uplink) [a]'])(
  'a scope can name the port %s if there are polled devices',
  (name) => {
    const { matchesObject } = compileScope(create(`fw1,${name}`, true))
    expect([name, `${name}0`].map((one) => matchesObject({ name: one }))).toEqual([true, false])
    expect(() => create(`fw1,${name}`, false)).toThrow()
  },
)
