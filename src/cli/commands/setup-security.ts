/** The first step of `netq setup`, which closes enrollment and hardens the server. */

import { mayLockOut } from '../../contracts/messages/hardening.ts'
import type { AdminActionStep } from '../../contracts/protocol/console-api.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { parseJsonObject } from '../../text/parse/json.ts'
import type { CommandContext } from '../core/command.ts'
import { captureCommand } from '../core/subcommand.ts'
import type { Questioner } from './setup-questions.ts'

const HARDEN = ['config', 'ts', 'harden']

/** Throws unless the server responds. */
async function isEnrollmentOpen(context: CommandContext): Promise<boolean> {
  const { status, out } = await captureCommand(['show', 'enrollment', 'json'], context)
  const reply = parseJsonObject(out)
  if (status !== 0) throw new Error(`${reply?.sentence}\nNothing was changed.`)
  return reply?.enrolment === 'open'
}

/** Shows whom hardening would lock out, and asks. Yes is the default only if the dry run finds nobody. */
async function askToHarden(questioner: Questioner, context: CommandContext): Promise<boolean> {
  const { status, out } = await captureCommand([...HARDEN, 'dry-run', 'json'], context)
  const lines = out.split('\n').map((line) => parseJsonObject(line) as AdminActionStep | undefined)
  // The last line has only the exit status.
  const steps = lines.flatMap((step) => (step?.code === undefined ? [] : step))
  if (steps.some(({ code }) => code === 'already-hardened')) return false
  const lockouts = steps.filter(mayLockOut)
  const isSafe = status === 0 && lockouts.length === 0
  const shown = isSafe ? steps.filter(({ code }) => code === 'no-lockouts-found') : lockouts
  await context.io.out(shown.map(({ sentence }) => `${sentence}\n`).join(''))
  return questioner.confirm('Harden the server, so that every agent needs TLS and a login?', isSafe)
}

export async function planSecurity(
  args: QueryArguments,
  questioner: Questioner,
  context: CommandContext,
): Promise<string[][]> {
  const steps = (await isEnrollmentOpen(context)) ? [['set', 'enrollment', 'token']] : []
  if (args.harden || (questioner.isInteractive && (await askToHarden(questioner, context))))
    steps.push([...HARDEN, 'yes'])
  return steps
}
