/** What a pending alert can wait for. */
export const WAIT_REASONS = {
  duration: 'the fault to last',
  polls: 'the next poll of a device',
  checks: 'the checks to evaluate it',
  cause: 'the search for its cause',
  batch: 'further faults of its kind',
} as const
export type PageWait = keyof typeof WAIT_REASONS

export interface StoredWait {
  readonly reason: PageWait
  readonly since: number
}

/** A wait that goes on has no `seconds`. */
export const toWaitsJson = ({
  waits = [],
  firedAt,
}: {
  readonly waits?: readonly StoredWait[]
  readonly firedAt?: number
}) =>
  waits.map(({ reason, since }, i) => {
    const end = waits[i + 1]?.since ?? firedAt
    return { reason, seconds: end === undefined ? null : Math.max(0, end - since) / 1000 }
  })

export const formatWaits = (waits: ReturnType<typeof toWaitsJson>): string =>
  waits
    .map(
      ({ reason, seconds }) =>
        `${seconds === null ? 'still' : `${seconds.toFixed(1)} s`} for ${WAIT_REASONS[reason] ?? reason}`,
    )
    .join(', ')
