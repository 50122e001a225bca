import { errorMessage } from '../../../src/base/platform/log.ts'
import { until } from '../../util/until.ts'

/** Polls a condition. @returns false if it does not hold within `ms` */
export function isReached(condition: () => Promise<boolean> | boolean, ms: number): Promise<boolean> {
  return until('the condition', condition, ms).then(
    () => true,
    () => false,
  )
}

/** Polls a check until it passes. @returns its last violation or error, if it does not within `ms` */
export async function findLastingViolation(
  findViolation: () => Promise<string | undefined> | string | undefined,
  ms: number,
): Promise<string | undefined> {
  let violation: string | undefined = 'the servers do not answer'
  await isReached(async () => {
    try {
      violation = await findViolation()
    } catch (error) {
      violation = errorMessage(error)
    }
    return violation === undefined
  }, ms)
  return violation
}
