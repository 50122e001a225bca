/** `--detach`: the command runs again in a session of its own, and talks to its parent until it is ready. */

import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { succeeds } from '../base/attempt.ts'
import { ChildChannel } from '../base/platform/channel/child-channel.ts'
import type { CommandIo } from '../cli/core/io.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'

type ChildMessage = { readonly out: string } | { readonly err: string } | { readonly isReady: true }

const CHILD_VARIABLE = 'NETQ_WATCH_DETACHED'
const STDOUT_FD = 1

export const isDetachedChild = (env: NodeJS.ProcessEnv): boolean => env[CHILD_VARIABLE] !== undefined

/** Resolves to 0 once the child watches the lab, or else to its exit status. */
export async function startDetachedChild(words: readonly string[], io: CommandIo): Promise<number> {
  const child = spawn(process.execPath, [process.argv[1]!, 'watch', 'lab', ...words], {
    detached: true,
    // A caller that collects the output would wait for as long as the child held its pipe.
    stdio: ['pipe', 'pipe', 'ignore'],
    env: { ...process.env, [CHILD_VARIABLE]: '1' },
  })
  const channel = new ChildChannel<never, ChildMessage>(child)
  for (;;) {
    const message = await channel.receive().catch(() => undefined)
    if (!message) return child.exitCode || EXIT_STATUS.failed
    if ('isReady' in message) return EXIT_STATUS.success
    await ('out' in message ? io.out(message.out) : io.err(message.err))
  }
}

/** Returns the child's output, which is discarded once the parent has ended. */
export const createChildIo = (): CommandIo => ({
  out: async (text) => sendToParent({ out: text.toString() }),
  err: async (text) => sendToParent({ err: text }),
  confirm: async () => undefined,
})

export const reportReadyToParent = (): void => sendToParent({ isReady: true })

function sendToParent(message: ChildMessage): void {
  succeeds(() => writeFileSync(STDOUT_FD, `${JSON.stringify(message)}\n`))
}
