/**
 * Runs agents or naive writers in a separate process, which can be in any network namespace. The first
 * argument is the `LoadOptions` as JSON. Requests are {id, call, args} messages; responses are {id,
 * value|error}.
 */
import { errorMessage } from '../../src/base/platform/log.ts'
import type { LoadCalls, LoadOptions } from './load.ts'
import { startLoadGenerator } from './load-generator.ts'

const generator = startLoadGenerator(JSON.parse(process.argv[2]!) as LoadOptions)

process.on('message', async ({ id, call, args }: { id: number; call: keyof LoadCalls; args: never[] }) => {
  try {
    const value = await (generator[call] as (...args: never[]) => unknown)(...args)
    process.send!({ id, value })
  } catch (error) {
    process.send!({ id, error: errorMessage(error) })
  }
})
// The channel closes when the test finishes or dies.
process.on('disconnect', async () => {
  await generator.stop()
  process.exit()
})
