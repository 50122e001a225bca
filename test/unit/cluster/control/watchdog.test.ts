import { expect, it } from 'vitest'
import { withWatchdog } from '../../../../src/cluster/control/controller.ts'
import type { ControlDecisionInput } from '../../../../src/cluster/control/decide/types.ts'

it('only rounds that observed the servers feed the watchdog', () => {
  const calls: string[] = []
  const listener = withWatchdog(
    { onObserved: () => calls.push('observed'), onRoundEnd: () => calls.push('ended') },
    () => calls.push('alive'),
  )
  listener.onRoundEnd()
  listener.onObserved({} as ControlDecisionInput, 0)
  expect(calls).toEqual(['ended', 'observed'])
  listener.onRoundEnd()
  listener.onRoundEnd()
  expect(calls).toEqual(['ended', 'observed', 'ended', 'alive', 'ended'])
})
