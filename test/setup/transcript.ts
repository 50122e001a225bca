import { beforeEach, onTestFailed } from 'vitest'
import { transcript } from '../../lab/cluster/transcript.ts'

beforeEach(() => {
  transcript.clear()
  onTestFailed(({ task }) => {
    const error = task.result?.errors?.[0]
    const said = transcript.toString()
    if (error && said !== '') error.message += `\n--- recent commands and log tails\n${said}\n---`
  })
})
