import type { TestFailure, TestOutcome } from './device-adder.ts'

const MAX_PARALLEL_TESTS = 16
/** Central authentication commonly locks an account after five failures. */
const MAX_REFUSALS = 3

interface CredentialUse {
  running: number
  accepted: number
  refused: number
}

/**
 * Runs `handle` for each device, several at a time. A credential starts with as many tests as it may fail,
 * and earns another with each success, so a wrong one is tried MAX_REFUSALS times at most.
 * @param handle must not contact the device if it gets `skipped`, and must not reject
 */
export async function scheduleTests<T extends { readonly credential: { readonly name: string } }>(
  devices: readonly T[],
  handle: (device: T, skipped: TestFailure | undefined) => Promise<TestOutcome['state']>,
  shouldContinue: () => boolean,
): Promise<void> {
  const queues = [...Map.groupBy(devices, ({ credential }) => credential.name).values()].map((waiting) => ({
    waiting,
    use: { running: 0, accepted: 0, refused: 0 },
  }))
  const running = new Set<Promise<void>>()
  const start = (device: T, use: CredentialUse) => {
    use.running++
    const problem = `not tested, because the credential ${device.credential.name} was refused ${MAX_REFUSALS} times`
    const skipped = use.refused < MAX_REFUSALS ? undefined : ({ state: 'untested', problem } as const)
    const task = handle(device, skipped).then((state) => {
      use.running--
      if (state === 'ok') use.accepted++
      if (state === 'login-refused') use.refused++
      running.delete(task)
    })
    running.add(task)
  }
  for (;;) {
    const next = queues.find(({ waiting, use }) => waiting.length > 0 && use.running < computeWindow(use))
    if (next && running.size < MAX_PARALLEL_TESTS && shouldContinue()) start(next.waiting.shift()!, next.use)
    else if (running.size > 0) await Promise.race(running)
    else return
  }
}

const computeWindow = ({ accepted, refused }: CredentialUse): number =>
  refused === 0 ? MAX_REFUSALS + accepted : Math.max(1, MAX_REFUSALS - refused)
