import { expect, it } from 'vitest'
import { withWatchdog } from '../../../../src/server/control/controller.ts'
import type { ControlView } from '../../../../src/server/control/decide/types.ts'

it('the watchdog is fed by rounds that have looked at the servers, and by no other', () => {
  const told: string[] = []
  const fed = withWatchdog(
    { onObserved: () => told.push('looked'), onRoundEnd: () => told.push('ended') },
    () => told.push('alive'),
  )
  fed.onRoundEnd()
  fed.onObserved({} as ControlView, 0)
  expect(told).toEqual(['ended', 'looked'])
  fed.onRoundEnd()
  fed.onRoundEnd()
  expect(told).toEqual(['ended', 'looked', 'ended', 'alive', 'ended'])
})
