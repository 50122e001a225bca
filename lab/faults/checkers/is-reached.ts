import { until } from '../../util/until.ts'

/** Polls a condition. @returns false if it does not hold within `ms` */
export function isReached(condition: () => Promise<boolean> | boolean, ms: number): Promise<boolean> {
  return until('the condition', condition, ms).then(
    () => true,
    () => false,
  )
}
